// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/watch/server_session.hpp"

#include <algorithm>
#include <iterator>
#include <mutex>
#include <random>
#include <utility>
#include <vector>

namespace sluice::sql {
namespace {

constexpr std::size_t kAbandonedMax = 1024;

struct AbandonedSessions {
  std::mutex mutex;
  std::vector<ServerSession> sessions;
};

AbandonedSessions& abandoned_sessions() {
  static AbandonedSessions list;
  return list;
}

}  // namespace

SessionState ServerSession::state(const Query& query) const {
  const std::string word = query(state_query);
  if (word == "idle") return SessionState::kIdle;
  if (word == "streaming") return SessionState::kStreaming;
  if (word == "busy") return SessionState::kBusy;
  return word == "gone" ? SessionState::kGone : SessionState::kUnknown;
}

bool ServerSession::end(const Query& query) const {
  const SessionState now = state(query);
  if (now == SessionState::kIdle || now == SessionState::kStreaming) query(kill_statement);
  return now != SessionState::kBusy && now != SessionState::kUnknown;
}

std::uint64_t new_session_token() {
  std::random_device entropy;
  return std::uniform_int_distribution<std::uint64_t>(1, INT64_MAX)(entropy);
}

void abandon(ServerSession session) noexcept {
  AbandonedSessions& list = abandoned_sessions();
  const std::scoped_lock lock(list.mutex);
  if (list.sessions.size() >= kAbandonedMax) list.sessions.erase(list.sessions.begin());
  list.sessions.push_back(std::move(session));
}

std::vector<ServerSession> abandoned_by(const std::string& owner) {
  AbandonedSessions& list = abandoned_sessions();
  std::vector<ServerSession> own;
  const std::scoped_lock lock(list.mutex);
  std::ranges::copy_if(list.sessions, std::back_inserter(own), [&](const ServerSession& session) { return session.owner == owner; });
  return own;
}

void end_abandoned_sessions(const std::string& owner, const Query& query) {
  AbandonedSessions& list = abandoned_sessions();
  for (const ServerSession& session : abandoned_by(owner)) {
    if (!session.end(query)) continue;
    const std::scoped_lock lock(list.mutex);
    std::erase_if(list.sessions, [&](const ServerSession& other) { return other == session; });
  }
}

}  // namespace sluice::sql
