// Terms, roles and elections (section 3.4), with PreVote (section 9.6) and CheckQuorum (section 6.2).
#include <stdio.h>
#include <stdlib.h>

#include "raft.h"

static NodeSet votes;
static Milliseconds election_deadline;
static Milliseconds heartbeat_deadline;
static Milliseconds quorum_deadline;
static Milliseconds last_leader_contact;
static Term last_leader_term;

static void reset_election_timer(void) {
  election_deadline = raft.now + settings.election_timeout + random() % settings.election_timeout;
}

// The leader checks its quorum once in the longest election timeout.
static void reset_quorum_timer(void) { quorum_deadline = raft.now + 2 * settings.election_timeout; }

static void set_vote(Term term, int candidate) {
  raft.term = term;
  raft.voted_for = candidate;
  store_vote();
}

void start_as_follower(void) {
  last_leader_term = raft.term;
  reset_election_timer();
  printf("became follower in term %u\n", raft.term);
}

void become_follower(Term term, int leader) {
  bool was_leader = raft.role == LEADER;
  if (raft.role != FOLLOWER || term > raft.term) printf("became follower in term %u\n", term);
  if (term > raft.term) set_vote(term, NOBODY);
  raft.role = FOLLOWER;
  raft.leader = leader;
  if (!was_leader) return;
  reset_election_timer();
  abandon_requests();
}

static void become_leader(void) {
  // A sole member wins in the turn in which it votes, and a leader's messages do not wait for a sync.
  sync_storage();
  raft.role = LEADER;
  raft.leader = settings.self;
  last_leader_term = raft.term;
  printf("became leader in term %u\n", raft.term);
  if (has_defect(UNCOMMITTED_MEMBERS_IGNORED)) raft.members = members_at(raft.commit);
  heartbeat_deadline = raft.now + settings.heartbeat_interval;
  reset_quorum_timer();
  start_replication();
}

static void request_votes(MessageKind kind, Term term) {
  Message request = {
    .kind = kind, .term = term, .index = raft_log.last_index, .log_term = term_at(raft_log.last_index)};
  if (has_defect(COMPACTED_LOG_TERM_ZERO) && raft_log.last_index == raft_log.base_index) request.log_term = 0;
  for (request.to = 1; request.to <= settings.nodes; request.to++) {
    if (request.to != settings.self && is_member(request.to)) send_after_sync(&request);
  }
}

static void become_candidate(void) {
  raft.role = CANDIDATE;
  raft.leader = NOBODY;
  set_vote(raft.term + 1, settings.self);
  printf("became candidate in term %u\n", raft.term);
  reset_election_timer();
  votes = only(settings.self);
  request_votes(VOTE_REQUEST, raft.term);
  if (is_quorum(votes)) become_leader();
}

static void become_pre_candidate(void) {
  raft.role = PRE_CANDIDATE;
  if (!has_defect(VANISHED_LEADER_KEPT)) raft.leader = NOBODY;
  votes = only(settings.self);
  request_votes(PRE_VOTE_REQUEST, raft.term + 1);
  if (is_quorum(votes)) become_candidate();
}

static bool may_vote_for(const Message *request) {
  // A node must vote even if it is not a member, because its log may lack its own promotion (section 4.1).
  if (has_defect(LEARNER_REFUSES_VOTE) && !is_member(settings.self)) return false;
  Term last_term = term_at(raft_log.last_index);
  if (request->log_term != last_term && !has_defect(LONGEST_LOG_WINS)) return request->log_term > last_term;
  return request->index >= raft_log.last_index;
}

static bool has_live_leader(void) {
  if (raft.leader == NOBODY) return false;
  if (has_defect(VANISHED_LEADER_KEPT)) return true;
  return raft.role == LEADER || raft.now - last_leader_contact < settings.election_timeout;
}

static void report_stale_term(const Message *request) {
  send_after_sync(&(Message){.kind = STALE_TERM, .to = request->from, .term = raft.term});
}

static void handle_pre_vote_request(const Message *request) {
  if (request->term <= raft.term) {
    report_stale_term(request);
  } else if (!has_live_leader() && may_vote_for(request)) {
    send_after_sync(&(Message){.kind = PRE_VOTE_GRANTED, .to = request->from, .term = request->term});
  }
}

static void count_pre_vote(const Message *vote) {
  if (raft.role != PRE_CANDIDATE || vote->term != raft.term + 1) return;
  votes |= only(vote->from);
  if (is_quorum(votes)) become_candidate();
}

static void handle_vote_request(const Message *request) {
  if (request->term < raft.term) {
    report_stale_term(request);
    return;
  }
  bool has_voted_for_another = raft.voted_for != NOBODY && raft.voted_for != request->from;
  if (has_voted_for_another && !has_defect(VOTES_TWICE)) return;
  if (!may_vote_for(request)) return;
  set_vote(raft.term, request->from);
  reset_election_timer();
  send_after_sync(&(Message){.kind = VOTE_GRANTED, .to = request->from, .term = raft.term});
}

static void count_vote(const Message *vote) {
  if (raft.role != CANDIDATE) return;
  if (vote->term != raft.term && !has_defect(STALE_VOTE_COUNTED)) return;
  votes |= only(vote->from);
  if (is_quorum(votes)) become_leader();
}

static void handle_leader_request(const Message *request) {
  Term minimum_term = has_defect(STALE_LEADER_OBEYED) ? last_leader_term : raft.term;
  if (request->term < minimum_term) {
    report_stale_term(request);
    return;
  }
  become_follower(raft.term, request->from);
  last_leader_term = request->term;
  last_leader_contact = raft.now;
  reset_election_timer();
  if (request->kind == APPEND) handle_append(request);
  if (request->kind == HEARTBEAT) handle_heartbeat(request);
  if (request->kind == INSTALL_SNAPSHOT) handle_install_snapshot(request);
}

void handle_message(const Message *message) {
  // The term of a pre-vote is only a proposal.
  bool is_pre_vote = message->kind == PRE_VOTE_REQUEST || message->kind == PRE_VOTE_GRANTED;
  if (message->term > raft.term && !is_pre_vote) become_follower(message->term, NOBODY);
  switch (message->kind) {
  case PRE_VOTE_REQUEST: handle_pre_vote_request(message); break;
  case PRE_VOTE_GRANTED: count_pre_vote(message); break;
  case VOTE_REQUEST: handle_vote_request(message); break;
  case VOTE_GRANTED: count_vote(message); break;
  case APPEND:
  case HEARTBEAT:
  case INSTALL_SNAPSHOT: handle_leader_request(message); break;
  case APPEND_ACCEPTED:
  case APPEND_REJECTED:
  case HEARTBEAT_RESPONSE:
    if (raft.role == LEADER && message->term == raft.term) handle_response(message);
    break;
  case STALE_TERM: break;
  }
}

static void handle_election_timeout(void) {
  reset_election_timer();
  // A node whose removal is not committed may be the only one that can win (section 4.2.2).
  bool may_campaign = is_member(settings.self) || members_index(raft_log.last_index) > raft.commit;
  if (!may_campaign) {
    become_follower(raft.term, NOBODY);
  } else if (settings.pre_vote) {
    become_pre_candidate();
  } else {
    become_candidate();
  }
}

static void handle_heartbeat_timeout(void) {
  heartbeat_deadline = raft.now + settings.heartbeat_interval;
  request_round();
  if (!settings.check_quorum || raft.now < quorum_deadline) return;
  reset_quorum_timer();
  if (!is_quorum(take_responsive_nodes())) become_follower(raft.term, NOBODY);
}

Milliseconds next_deadline(void) { return raft.role == LEADER ? heartbeat_deadline : election_deadline; }

void handle_timers(void) {
  if (raft.role == LEADER) {
    handle_heartbeat_timeout();
  } else {
    handle_election_timeout();
  }
}
