// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/state/group.hpp"

#include <limits>

#include <fmt/format.h>

#include "runtime/modules/kafka_api/groups/state/consumer_protocol.hpp"

namespace sluice::kafka_api {
namespace {

// Covers a member id and the fixed fields.
constexpr std::size_t kMemberOverheadBytes = 512;
constexpr std::size_t kProtocolOverheadBytes = 16;

// Without the assignment.
std::size_t member_bytes(const GroupMember& member) {
  std::size_t bytes = kMemberOverheadBytes + member.client_id.size() + member.client_host.size();
  if (member.instance_id) bytes += member.instance_id->size();
  for (const GroupProtocol& protocol : member.protocols) bytes += kProtocolOverheadBytes + protocol.name.size() + protocol.metadata.size();
  for (const std::string& stream : member.streams.streams) bytes += kProtocolOverheadBytes + stream.size();
  return bytes;
}

// As in Kafka, a member that joins again must also have a protocol in common with its former self.
bool supports_protocols(const GroupMembership& group, const JoinCall& call) {
  if (call.protocol_type.empty() || (!group.members.empty() && call.protocol_type != group.protocol_type)) return false;
  return std::ranges::any_of(call.member.protocols, [&](const GroupProtocol& protocol) {
    return std::ranges::all_of(group.members, [&](const auto& other) { return other.second.metadata(protocol.name) != nullptr; });
  });
}

template <typename T>
void refuse_waiting(GroupOutbox& outbox, GroupReply<T>& waiting, GroupError error) {
  if (waiting) outbox.refuse(std::exchange(waiting, nullptr), error);
}

}  // namespace

Group::Group(GroupContext& context, GroupMembership stored) : context_(context), stored_(std::move(stored)) {
  for (const auto& [id, member] : stored_.members) touch(id);
  if (stored_.state == GroupState::kEmpty || stored_.state == GroupState::kStable) return;
  stored_.state = GroupState::kPreparingRebalance;
  phase_deadline_ = rebalance_deadline();
}

void Group::join(JoinCall call, GroupReply<JoinResult> reply) {
  const bool offered = !call.member.instance_id && offered_ids_.contains(call.member_id);
  const bool known = !call.member_id.empty() && !offered;
  const std::string replaces = known ? call.member_id : static_member(call.member.instance_id);
  GroupError error = supports_protocols(stored_, call) ? GroupError::kNone : GroupError::kInconsistentProtocol;
  if (error == GroupError::kNone && known) error = check_identity({call.member_id, call.member.instance_id});
  if (error == GroupError::kNone) error = check_size(call, replaces);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);

  if (known) return rejoin(std::move(call), std::move(reply));
  if (!replaces.empty()) return replace_static_member(replaces, std::move(call), std::move(reply));
  if (!offered && !call.member.instance_id && call.requires_member_id) {
    JoinResult offer{.error = GroupError::kMemberIdRequired, .member_id = offer_member_id(call.member)};
    return context_.outbox.add(std::move(reply), std::move(offer));
  }
  const std::string id = offered ? call.member_id : new_member_id(call.member);
  offered_ids_.erase(id);
  add_member(id, std::move(call), std::move(reply));
}

void Group::sync(SyncCall call, GroupReply<SyncResult> reply) {
  GroupError error = check_generation(call.from);
  if (error == GroupError::kNone && (call.protocol_type.value_or(stored_.protocol_type) != stored_.protocol_type ||
                                     call.protocol.value_or(stored_.protocol) != stored_.protocol)) {
    error = GroupError::kInconsistentProtocol;
  }
  if (error == GroupError::kNone && stored_.state == GroupState::kPreparingRebalance) error = GroupError::kRebalanceInProgress;
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);

  const std::string& id = call.from.identity.member_id;
  if (stored_.state == GroupState::kCompletingRebalance && id == stored_.leader) error = assign(std::move(call.assignments));
  if (error != GroupError::kNone) {
    start_rebalance();
    return context_.outbox.refuse(std::move(reply), error);
  }
  touch(id);
  Session& session = sessions_.at(id);
  session.owes_sync = false;
  if (stored_.state == GroupState::kStable) return context_.outbox.add(std::move(reply), sync_result(id));
  refuse_waiting(context_.outbox, session.sync, GroupError::kRebalanceInProgress);
  session.sync = std::move(reply);
}

GroupError Group::heartbeat(const MemberCall& call) {
  if (const GroupError error = check_generation(call); error != GroupError::kNone) return error;
  touch(call.identity.member_id);
  return stored_.state == GroupState::kPreparingRebalance ? GroupError::kRebalanceInProgress : GroupError::kNone;
}

std::vector<GroupError> Group::leave(const std::vector<MemberIdentity>& members) {
  std::vector<GroupError> results;
  results.reserve(members.size());
  bool removed = false;
  for (MemberIdentity identity : members) {
    // An administrator names a static member by its instance id alone.
    if (identity.member_id.empty()) identity.member_id = static_member(identity.instance_id);
    const bool offered = offered_ids_.erase(identity.member_id) > 0;
    results.push_back(offered ? GroupError::kNone : check_identity(identity));
    if (results.back() != GroupError::kNone) continue;
    removed = removed || !stored_.members.empty();  // as in Kafka, also if the id was only offered
    if (!offered) remove_member(identity.member_id, GroupError::kUnknownMemberId);
  }
  if (removed) start_rebalance();
  try_complete_join();
  return results;
}

GroupError Group::admit_commit(const MemberCall& call) {
  if (call.generation < 0 && stored_.state == GroupState::kEmpty) return GroupError::kNone;
  if (const GroupError error = check_generation(call); error != GroupError::kNone) return error;
  touch(call.identity.member_id);
  // Members commit while the group prepares a rebalance, before they give up their partitions.
  return stored_.state == GroupState::kCompletingRebalance ? GroupError::kRebalanceInProgress : GroupError::kNone;
}

void Group::tick() {
  const Clock::Monotonic now = context_.now.monotonic;
  std::erase_if(offered_ids_, [now](const auto& offer) { return offer.second <= now; });
  std::vector<std::string> expired;
  for (const auto& [id, session] : sessions_) {
    if (session.join || session.sync) continue;
    if (session.expires <= now || (session.owes_sync && phase_deadline_ <= now)) expired.push_back(id);
  }
  for (const std::string& id : expired) remove_member(id, GroupError::kUnknownMemberId);
  if (!expired.empty()) start_rebalance();
  try_complete_join();
}

void Group::abandon(GroupError error) {
  for (auto& [id, session] : sessions_) {
    refuse_waiting(context_.outbox, session.join, error);
    refuse_waiting(context_.outbox, session.sync, error);
  }
}

std::size_t Group::bytes() const {
  std::size_t bytes = offered_ids_.size() * kMemberOverheadBytes;
  for (const auto& [id, member] : stored_.members) bytes += member_bytes(member) + member.assignment.size();
  return bytes;
}

std::string Group::static_member(const std::optional<std::string>& instance_id) const {
  if (!instance_id) return {};
  const auto found = std::ranges::find_if(stored_.members, [&](const auto& member) { return member.second.instance_id == instance_id; });
  return found == stored_.members.end() ? std::string() : found->first;
}

GroupError Group::check_identity(const MemberIdentity& identity) const {
  const auto found = stored_.members.find(identity.member_id);
  if (found != stored_.members.end() && (!identity.instance_id || found->second.instance_id == identity.instance_id)) {
    return GroupError::kNone;
  }
  return static_member(identity.instance_id).empty() ? GroupError::kUnknownMemberId : GroupError::kFencedInstanceId;
}

GroupError Group::check_generation(const MemberCall& call) const {
  if (const GroupError error = check_identity(call.identity); error != GroupError::kNone) return error;
  return call.generation == stored_.generation ? GroupError::kNone : GroupError::kIllegalGeneration;
}

GroupError Group::check_size(const JoinCall& call, const std::string& replaces) const {
  const std::size_t others = stored_.members.size() - (replaces.empty() ? 0 : 1);
  std::size_t before = 0;
  std::size_t after = member_bytes(call.member);
  for (const auto& [id, member] : stored_.members) {
    const std::size_t bytes = member_bytes(member);
    before += bytes;
    if (id != replaces) after += bytes;
  }
  const bool fits = others < context_.limits.members && after <= context_.limits.subscription_bytes && context_.has_space(before, after);
  return fits ? GroupError::kNone : GroupError::kGroupMaxSizeReached;
}

// Assignors order members by id, so the id starts with a name that is stable across restarts.
std::string Group::new_member_id(const GroupMember& member) {
  constexpr std::size_t kPrefixBytesMax = 200;
  std::string prefix = member.instance_id.value_or(member.client_id).substr(0, kPrefixBytesMax);
  // Clients decode the id as UTF-8 and send it back, which must not change it.
  std::ranges::replace_if(prefix, [](unsigned char byte) { return byte < ' ' || byte > '~'; }, '_');
  const U128 unique = context_.random.next_u128();
  return fmt::format("{}-{:016x}{:016x}", prefix, unique.high, unique.low);
}

// A rebalance does not wait for an offered id, because its client may be gone.
std::string Group::offer_member_id(const GroupMember& member) {
  if (offered_ids_.size() >= context_.limits.members) {
    offered_ids_.erase(std::ranges::min_element(offered_ids_, {}, [](const auto& offer) { return offer.second; }));
  }
  return offered_ids_.emplace(new_member_id(member), context_.now.monotonic + member.session_timeout).first->first;
}

void Group::add_member(const std::string& id, JoinCall call, GroupReply<JoinResult> reply) {
  const Clock::Monotonic now = context_.now.monotonic;
  if (stored_.state == GroupState::kEmpty) initial_delay_end_ = now + context_.limits.initial_delay_max;
  join_not_before_ = std::min<Clock::Monotonic>(now + context_.limits.initial_delay, initial_delay_end_);
  if (stored_.members.empty()) stored_.leader = id;
  store_member(id, std::move(call));
  await_rebalance(id, std::move(reply));
}

void Group::rejoin(JoinCall call, GroupReply<JoinResult> reply) {
  const std::string id = call.member_id;
  const GroupMember& member = stored_.members.at(id);
  const bool unchanged = member.protocols == call.member.protocols;
  // An unchanged member has only missed its response. A leader also rejoins when the partitions of a topic have changed.
  if (unchanged && (stored_.state == GroupState::kCompletingRebalance || (stored_.state == GroupState::kStable && id != stored_.leader))) {
    touch(id);
    return context_.outbox.add(std::move(reply), join_result(id));
  }
  call.member.instance_id = member.instance_id;
  call.member.client_id = member.client_id;
  store_member(id, std::move(call));
  await_rebalance(id, std::move(reply));
}

void Group::replace_static_member(const std::string& old_id, JoinCall call, GroupReply<JoinResult> reply) {
  const std::string id = new_member_id(call.member);
  GroupMember& old = stored_.members.at(old_id);
  // The rest of the metadata, such as the owned partitions, differs after every restart.
  const bool same_work = subscribed_topics(stored_.protocol_type, old) == subscribed_topics(call.protocol_type, call.member);
  const bool can_skip_assignment = call.can_skip_assignment;
  const bool leads = stored_.leader == old_id;
  std::string assignment = std::move(old.assignment);
  remove_member(old_id, GroupError::kFencedInstanceId);
  store_member(id, std::move(call));
  stored_.members.at(id).assignment = std::move(assignment);
  if (leads) stored_.leader = id;
  if (stored_.state != GroupState::kStable || !same_work || select_protocol() != stored_.protocol) {
    return await_rebalance(id, std::move(reply));
  }
  JoinResult result = join_result(id);
  result.skip_assignment = leads && can_skip_assignment;
  if (leads && !can_skip_assignment) {
    // The client would compute an assignment that a stable group ignores.
    result.leader = old_id;
    result.members.clear();
  }
  context_.outbox.add(std::move(reply), std::move(result));
}

void Group::store_member(const std::string& id, JoinCall call) {
  stored_.protocol_type = std::move(call.protocol_type);
  GroupMember& member = stored_.members[id];
  call.member.assignment = std::move(member.assignment);
  member = std::move(call.member);
  touch(id);
}

void Group::remove_member(const std::string& id, GroupError error) {
  Session& session = sessions_.at(id);
  if (session.join) {
    const std::string fenced_id = error == GroupError::kFencedInstanceId ? id : std::string();
    context_.outbox.add(std::move(session.join), JoinResult{.error = error, .member_id = fenced_id, .was_removed = true});
  }
  refuse_waiting(context_.outbox, session.sync, error);
  sessions_.erase(id);
  stored_.members.erase(id);
  if (stored_.leader == id) stored_.leader = sessions_.empty() ? std::string() : sessions_.begin()->first;
  changed_ = true;
}

void Group::touch(const std::string& id) {
  sessions_[id].expires = context_.now.monotonic + stored_.members.at(id).session_timeout;
}

void Group::await_rebalance(const std::string& id, GroupReply<JoinResult> reply) {
  Session& session = sessions_.at(id);
  refuse_waiting(context_.outbox, session.join, GroupError::kRebalanceInProgress);
  session.join = std::move(reply);
  start_rebalance();
  try_complete_join();
}

void Group::start_rebalance() {
  if (stored_.state == GroupState::kPreparingRebalance) return;
  if (stored_.state == GroupState::kCompletingRebalance) {
    for (auto& [id, member] : stored_.members) member.assignment.clear();
  }
  stored_.state = GroupState::kPreparingRebalance;
  phase_deadline_ = rebalance_deadline();
  for (auto& [id, session] : sessions_) {
    session.owes_sync = false;
    if (session.sync) touch(id);
    refuse_waiting(context_.outbox, session.sync, GroupError::kRebalanceInProgress);
  }
}

void Group::try_complete_join() {
  if (stored_.state != GroupState::kPreparingRebalance) return;
  const Clock::Monotonic now = context_.now.monotonic;
  const auto has_joined = [](const auto& session) { return static_cast<bool>(session.second.join); };
  const bool complete = std::ranges::all_of(sessions_, has_joined) && (sessions_.empty() || now >= join_not_before_);
  if (!complete && now < phase_deadline_) return;
  // A static member keeps its place until its session expires.
  std::vector<std::string> late;
  for (const auto& [id, member] : stored_.members) {
    if (!member.instance_id && !sessions_.at(id).join) late.push_back(id);
  }
  for (const std::string& id : late) remove_member(id, GroupError::kUnknownMemberId);

  const auto first_joined = std::ranges::find_if(sessions_, has_joined);
  if (first_joined == sessions_.end() && !sessions_.empty()) {
    phase_deadline_ = rebalance_deadline();
    return;
  }
  if (const auto leader = sessions_.find(stored_.leader); leader == sessions_.end() || !has_joined(*leader)) {
    stored_.leader = sessions_.empty() ? std::string() : first_joined->first;
  }
  start_generation();
}

void Group::start_generation() {
  stored_.generation = stored_.generation == std::numeric_limits<std::int32_t>::max() ? 1 : stored_.generation + 1;
  stored_.protocol = select_protocol();
  stored_.state = sessions_.empty() ? GroupState::kEmpty : GroupState::kCompletingRebalance;
  if (sessions_.empty()) stored_.empty_since = context_.now.wall;
  changed_ = true;
  phase_deadline_ = rebalance_deadline();
  initial_delay_end_ = {};
  for (auto& [id, session] : sessions_) {
    if (!session.join) continue;
    touch(id);
    session.owes_sync = true;
    context_.outbox.add(std::exchange(session.join, nullptr), join_result(id));
  }
}

GroupError Group::assign(std::map<std::string, std::string> assignments) {
  std::size_t bytes = 0;
  for (const auto& [id, assignment] : assignments) bytes += assignment.size();
  if (bytes > context_.limits.assignment_bytes || !context_.has_space(0, bytes)) return GroupError::kGroupMaxSizeReached;
  stored_.state = GroupState::kStable;
  changed_ = true;
  for (auto& [id, session] : sessions_) {
    stored_.members.at(id).assignment = std::move(assignments[id]);
    if (!session.sync) continue;
    touch(id);
    context_.outbox.add(std::exchange(session.sync, nullptr), sync_result(id));
  }
  return GroupError::kNone;
}

// Each member votes for its most preferred protocol among those that all support. The current protocol wins a tie.
std::string Group::select_protocol() const {
  if (stored_.members.empty()) return {};
  std::map<std::string, std::size_t> votes;
  for (const GroupProtocol& protocol : stored_.members.begin()->second.protocols) {
    const auto supports = [&](const auto& member) { return member.second.metadata(protocol.name) != nullptr; };
    if (std::ranges::all_of(stored_.members, supports)) votes[protocol.name] = 0;
  }
  for (const auto& [id, member] : stored_.members) {
    const auto choice = std::ranges::find_if(member.protocols, [&](const GroupProtocol& each) { return votes.contains(each.name); });
    if (choice != member.protocols.end()) ++votes[choice->name];
  }
  const auto rank = [this](const auto& vote) { return std::pair(vote.second, vote.first == stored_.protocol); };
  return votes.empty() ? std::string() : std::ranges::max_element(votes, {}, rank)->first;
}

Clock::Monotonic Group::rebalance_deadline() const {
  std::chrono::milliseconds longest{0};
  for (const auto& [id, member] : stored_.members) longest = std::max(longest, member.rebalance_timeout);
  return context_.now.monotonic + longest;
}

JoinResult Group::join_result(const std::string& id) const {
  JoinResult result{.member_id = id,
                    .generation = stored_.generation,
                    .protocol_type = stored_.protocol_type,
                    .protocol = stored_.protocol,
                    .leader = stored_.leader};
  if (id != stored_.leader) return result;
  for (const auto& [member_id, member] : stored_.members) {
    const std::string* metadata = member.metadata(stored_.protocol);
    result.members.push_back({{member_id, member.instance_id}, metadata == nullptr ? std::string() : *metadata});
  }
  return result;
}

SyncResult Group::sync_result(const std::string& id) const {
  return {.protocol_type = stored_.protocol_type, .protocol = stored_.protocol, .assignment = stored_.members.at(id).assignment};
}

}  // namespace sluice::kafka_api
