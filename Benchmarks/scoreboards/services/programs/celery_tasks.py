"""A Celery application with one periodic task, and Redis as its broker."""

from celery import Celery
from service import report_progress

app = Celery(broker="redis://db")
app.conf.beat_schedule = {"mail": {"task": "celery_tasks.send_mail", "schedule": 3}}
app.conf.beat_scheduler = "celery.beat:Scheduler"


@app.task
def send_mail():
    report_progress()
