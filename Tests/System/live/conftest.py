import pytest
from clusters import TRANSPORTS, Cluster


@pytest.fixture
def make(tmp_path):
    """A cluster factory that checks that no node exits unexpectedly."""
    clusters = []

    def make(transport="grpc", **options):
        clusters.append(Cluster(tmp_path / f"cluster{len(clusters)}", transport, **options))
        return clusters[-1]

    yield make
    for cluster in clusters:
        cluster.end()


@pytest.fixture(scope="module", params=TRANSPORTS)
def transport(request):
    return request.param
