// SPDX-License-Identifier: Apache-2.0
#include "consumer.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/kafka/topic_access.hpp"

namespace sluice::kafka {
namespace {

constexpr std::chrono::seconds kCommitInterval{1};
constexpr std::chrono::seconds kLeaveTimeout{2};
constexpr std::chrono::seconds kVerificationWait{5};
constexpr std::chrono::seconds kUnreadableFirstRetry{1};
constexpr std::chrono::seconds kUnreadableRetry{60};
constexpr int kPollWaitMaxMs = 100;
constexpr int kLeavePollMs = 10;
constexpr int kLookupWaitMs = 900;
constexpr int kLogTruncation = -139;  // RD_KAFKA_RESP_ERR__LOG_TRUNCATION of librdkafka 2.1

Properties consumer_defaults(const SourceSettings& settings) {
  return settings.consumer_properties({
      {"isolation.level", "read_committed"},
      {"queued.min.messages", "20000"},
      {"queued.max.messages.kbytes", "16384"},
      // Only librdkafka's own refresh makes a group rebalance for added partitions. The cache's lifetime would shrink with it.
      {"topic.metadata.refresh.interval.ms",
       std::to_string(std::min<Duration>(settings.refresh_interval, std::chrono::minutes(5)).count())},
      {"metadata.max.age.ms", "900000"},
  });
}

// librdkafka also gives up on an offset when a lookup fails, which is no gap.
bool is_out_of_range(const rd_kafka_message_t& message) {
  if (static_cast<int>(message.err) == kLogTruncation) return true;
  const std::string_view reason = rd_kafka_message_errstr(&message);
  return message.err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET &&
         (reason.find(rd_kafka_err2str(RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE)) != std::string_view::npos ||
          reason.find("truncation") != std::string_view::npos);
}

// A request for several partitions can fail as a whole or for one of them.
rd_kafka_resp_err_t any_error(rd_kafka_resp_err_t overall, const rd_kafka_topic_partition_list_t& list) {
  for (const auto& entry : entries(list)) {
    if (overall == RD_KAFKA_RESP_ERR_NO_ERROR) overall = entry.err;
  }
  return overall;
}

rd_kafka_resp_err_t describe_configs(rd_kafka_t* client, int timeout_ms, TopicDescription& topic) {
  const Handle<rd_kafka_queue_t> results(rd_kafka_queue_new(client));
  rd_kafka_ConfigResource_t* resource = rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic.kafka_name.c_str());
  rd_kafka_DescribeConfigs(client, &resource, 1, nullptr, results.get());
  rd_kafka_ConfigResource_destroy(resource);
  const Handle<rd_kafka_event_t> result(rd_kafka_queue_poll(results.get(), timeout_ms));
  if (!result) return RD_KAFKA_RESP_ERR__TIMED_OUT;
  if (const rd_kafka_resp_err_t error = rd_kafka_event_error(result.get()); error != RD_KAFKA_RESP_ERR_NO_ERROR) return error;
  std::size_t count = 0;
  const auto** described = rd_kafka_DescribeConfigs_result_resources(result.get(), &count);
  if (count != 1) return RD_KAFKA_RESP_ERR__BAD_MSG;
  const auto** configs = rd_kafka_ConfigResource_configs(*described, &count);
  for (const rd_kafka_ConfigEntry_t* entry : std::span(configs, count)) {
    const char* const value = rd_kafka_ConfigEntry_value(entry);
    const bool is_set = rd_kafka_ConfigEntry_source(entry) == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG;
    if (value != nullptr) (is_set ? topic.configs : topic.inherited_configs).emplace(rd_kafka_ConfigEntry_name(entry), value);
  }
  return rd_kafka_ConfigResource_error(*described);
}

}  // namespace

Consumer::Consumer(const SourceSettings& settings, Positions& positions, Gaps& gaps, const Context& context)
    : settings_(settings),
      positions_(positions),
      gaps_(gaps),
      context_(context),
      selects_(settings.topic_filter()),
      lag_(context.gauge("lag_records", "Records in the assigned Kafka partitions that the source has not read.")),
      verifier_(settings, positions, context),
      client_(RD_KAFKA_CONSUMER, settings, consumer_defaults(settings), context,
              {.rebalance = [this](rd_kafka_resp_err_t event, PartitionList& partitions) { rebalance(event, partitions); }}) {
  for (const std::string& topic : settings.topics) client_.topic(topic);
  discover();
}

Consumer::~Consumer() {
  if (subscription_.empty()) return;
  closing_ = true;
  const Handle<rd_kafka_queue_t> queue(rd_kafka_queue_new(client_.get()));
  const Handle<rd_kafka_error_t> error(rd_kafka_consumer_close_queue(client_.get(), queue.get()));
  const auto deadline = Clock::now() + kLeaveTimeout;
  while (!error && rd_kafka_consumer_closed(client_.get()) == 0 && Clock::now() < deadline) {
    const Handle<rd_kafka_message_t> discarded(rd_kafka_consume_queue(queue.get(), kLeavePollMs));
  }
}

Handle<PartitionList> Consumer::discover() {
  const auto metadata = client_.metadata(settings_.topics.empty());
  if (char* id = rd_kafka_clusterid(client_.get(), 0)) {
    const std::string cluster_id = id;
    rd_kafka_mem_free(client_.get(), id);
    positions_.bind_cluster(cluster_id);
  }
  Handle<PartitionList> found(rd_kafka_topic_partition_list_new(0));
  bool matched = false;
  listed_.clear();
  has_new_listing_ = true;
  for (const auto& topic : std::span(metadata->topics, static_cast<std::size_t>(metadata->topic_cnt))) {
    const std::string name = topic.topic;
    if (!selects_(name)) continue;
    matched = true;
    if (topic.err == RD_KAFKA_RESP_ERR_NO_ERROR) {
      context_.clear_condition("kafka.topic_missing", name);
    } else {
      context_.set_condition({.code = "kafka.topic_missing",
                              .subject = name,
                              .severity = Severity::kError,
                              .text = "cannot read Kafka topic " + name + ": " + rd_kafka_err2str(topic.err),
                              .hint = "create the topic, or check this user's ACLs"});
    }
    for (const auto& partition : std::span(topic.partitions, static_cast<std::size_t>(topic.partition_cnt))) {
      Position* position = &positions_.at(name, partition.id);
      listed_[position] = partition.leader >= 0;
      if (in_group() || !owned_.contains(position)) rd_kafka_topic_partition_list_add(found.get(), topic.topic, partition.id);
    }
  }
  for (const auto& [position, owned] : owned_) {
    if (listed_.contains(position)) continue;
    // If the deleted topic comes back, the next consumer verifies it before reading.
    clear_unreadable(*position);
    outdated_at_ = {};
  }
  if (matched) {
    context_.clear_condition("kafka.topic_missing");
  } else {
    context_.set_condition({.code = "kafka.topic_missing",
                            .text = "no Kafka topic matches " + settings_.topic_pattern,
                            .hint = "the pattern must match the whole name, and the user needs the Describe permission"});
  }
  return found;
}

void Consumer::visit_new_listing(const std::function<void(const Position&)>& visit) {
  if (!std::exchange(has_new_listing_, false)) return;
  for (const auto& [position, has_leader] : listed_) visit(*position);
}

void Consumer::read_configs(TopicDescription& topic) {
  const bool is_listed = std::ranges::any_of(listed_, [&](const auto& entry) { return entry.first->topic == topic.kafka_name; });
  if (!is_listed) return;
  client_.request("read the configs of Kafka topic " + topic.kafka_name, [&](int timeout_ms) {
    const rd_kafka_resp_err_t error = describe_configs(client_.get(), timeout_ms, topic);
    const bool is_hidden = error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED || error == RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE ||
                           error == RD_KAFKA_RESP_ERR_UNSUPPORTED_VERSION;
    // A broker may learn of a new topic later than the one that listed it.
    if (error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART && client_.refresh_topic(topic.kafka_name) == RD_KAFKA_RESP_ERR_NO_ERROR)
      return RD_KAFKA_RESP_ERR__TIMED_OUT;
    return is_hidden || error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART ? RD_KAFKA_RESP_ERR_NO_ERROR : error;
  });
}

void Consumer::check_access() {
  const Handle<PartitionList> partitions(rd_kafka_topic_partition_list_new(0));
  std::set<std::string> topics;
  for (const auto& [position, has_leader] : listed_) {
    if (topics.insert(position->topic).second) rd_kafka_topic_partition_list_add(partitions.get(), position->topic.c_str(), 0);
  }
  if (in_group() && partitions->cnt > 0) {
    client_.request("fetch the offsets of group " + settings_.group_id, [&](int timeout_ms) {
      const rd_kafka_resp_err_t error = rd_kafka_committed(client_.get(), partitions.get(), timeout_ms);
      // A denied group makes that call time out. The cause is in the consumer's queue, which holds no records yet.
      while (const Handle<rd_kafka_message_t> event{rd_kafka_consumer_poll(client_.get(), 0)}) {
        if (event->err == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED) return event->err;
      }
      return error;
    });
  }
  for (const std::string& topic : find_forbidden_topics(client_, topics, RD_KAFKA_ACL_OPERATION_READ, context_)) {
    report_denied(topic);
  }
}

void Consumer::choose_first_offsets() {
  const std::optional<std::int64_t> start_us = rfc3339_to_us(settings_.start_time);
  if (!start_us && settings_.start_from != QueueStart::kLatest) return;
  const Handle<PartitionList> partitions = discover();
  if (partitions->cnt == 0) return;
  const auto store_offsets = [&] {
    for (const auto& entry : entries(*partitions)) {
      if (entry.offset >= 0) positions_.at(entry.topic, entry.partition).start_at(entry.offset);
    }
  };
  const auto move_to = [&](std::int64_t time_ms) {
    client_.request("look up the first offsets", [&](int timeout_ms) {
      for (auto& entry : entries(*partitions)) entry.offset = time_ms;
      return any_error(rd_kafka_offsets_for_times(client_.get(), partitions.get(), timeout_ms), *partitions);
    });
    store_offsets();
  };
  // The end comes first. A partition without a record from start_time on stays there, and misses none that arrives meanwhile.
  move_to(RD_KAFKA_OFFSET_END);
  if (start_us) move_to((*start_us + 999) / 1000);
  if (!in_group()) return;
  load_committed(*partitions);
  store_offsets();
}

void Consumer::refresh() {
  const Handle<PartitionList> partitions = discover();
  next_refresh_ = Clock::now() + settings_.refresh_interval;
  if (!in_group()) take_ownership(*partitions);
  check_topic_ids();
  measure_logs();
  gaps_.report();
  if (partitions->cnt > 0) in_group() ? subscribe(*partitions) : apply_assignment(true, *partitions);
  start_verification();
}

void Consumer::subscribe(const PartitionList& partitions) {
  std::set<std::string> topics;
  for (const auto& entry : entries(partitions)) topics.emplace(entry.topic);
  if (topics == subscription_) return;
  const Handle<PartitionList> list(rd_kafka_topic_partition_list_new(0));
  for (const std::string& topic : topics) rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), RD_KAFKA_PARTITION_UA);
  const rd_kafka_resp_err_t error = rd_kafka_subscribe(client_.get(), list.get());
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) client_.fail("join group " + settings_.group_id, error);
  subscription_ = std::move(topics);
}

void Consumer::take_ownership(PartitionList& partitions) {
  for (auto& entry : entries(partitions)) {
    Position& position = positions_.at(entry.topic, entry.partition);
    const std::int64_t group_offset = entry.offset > position.stale_commit ? entry.offset : kNoOffset;
    owned_[&position] = {.group_offset = group_offset};
    position.candidate = {};
    if (position.hold) {
      entry.offset = RD_KAFKA_OFFSET_END;
      continue;
    }
    // The group is ahead if another member read the partition meanwhile, and behind if our last commit was lost.
    position.fetched = std::max(position.fetched, group_offset);
    entry.offset = position.fetched == kNoOffset ? RD_KAFKA_OFFSET_BEGINNING : position.fetched;
  }
}

void Consumer::load_committed(PartitionList& partitions) {
  if (partitions.cnt == 0) return;
  client_.request("fetch the offsets of group " + settings_.group_id,
                  [&](int timeout_ms) { return any_error(rd_kafka_committed(client_.get(), &partitions, timeout_ms), partitions); });
}

void Consumer::rebalance(rd_kafka_resp_err_t event, PartitionList& partitions) noexcept {
  const bool assign = event == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
  is_assigned_ = assign;
  const auto defer_error = [this](const auto& step) {
    try {
      step();
    } catch (...) {
      rebalance_error_ = std::current_exception();
    }
  };
  defer_error([&] {
    if (!assign) {
      if (rd_kafka_assignment_lost(client_.get()) == 0) commit();
      for (const auto& entry : entries(partitions)) {
        Position& position = positions_.at(entry.topic, entry.partition);
        if (!closing_) clear_unreadable(position);
        owned_.erase(&position);
      }
    } else if (!closing_) {
      load_committed(partitions);
      take_ownership(partitions);
    }
    context_.log(LogLevel::kInfo,
                 "rebalance of group " + settings_.group_id + ": " + std::to_string(owned_.size()) + " partitions assigned");
  });
  // librdkafka waits for this call even after an error. fetch() then throws before it takes another message.
  defer_error([&] { apply_assignment(assign, partitions); });
  if (!assign) return;
  // The refresh verifies the new partitions before the next message is taken. Any other call into librdkafka would undo the yield.
  next_refresh_ = {};
  rd_kafka_yield(client_.get());
}

void Consumer::apply_assignment(bool assign, const PartitionList& partitions) {
  rd_kafka_t* handle = client_.get();
  const char* protocol = rd_kafka_rebalance_protocol(handle);
  rd_kafka_resp_err_t code = RD_KAFKA_RESP_ERR_NO_ERROR;
  if (!in_group() || (protocol != nullptr && std::string_view(protocol) == "COOPERATIVE")) {
    const Handle<rd_kafka_error_t> error(assign ? rd_kafka_incremental_assign(handle, &partitions)
                                                : rd_kafka_incremental_unassign(handle, &partitions));
    code = rd_kafka_error_code(error.get());
  } else {
    code = rd_kafka_assign(handle, assign ? &partitions : nullptr);
  }
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) client_.fail("change the partition assignment", code);
  if (!assign) return;
  for (const auto& entry : entries(partitions)) {
    if (Position& position = positions_.at(entry.topic, entry.partition); position.hold) stop(position);
  }
}

// Asynchronous. librdkafka logs a failed commit, and the next one repeats its offsets.
void Consumer::commit() {
  const Handle<PartitionList> offsets(rd_kafka_topic_partition_list_new(0));
  for (const auto& [position, owned] : owned_) {
    if (position->hold || position->acked <= owned.group_offset) continue;
    rd_kafka_topic_partition_list_add(offsets.get(), position->topic.c_str(), position->partition)->offset = position->acked;
  }
  if (offsets->cnt > 0) rd_kafka_commit(client_.get(), offsets.get(), /*async=*/1);
}

std::map<Position*, std::int64_t> Consumer::look_up(const std::vector<Position*>& partitions, std::int64_t logical_offset) {
  std::map<Position*, std::int64_t> offsets;
  if (partitions.empty()) return offsets;
  const Handle<PartitionList> list(rd_kafka_topic_partition_list_new(0));
  for (const Position* position : partitions)
    rd_kafka_topic_partition_list_add(list.get(), position->topic.c_str(), position->partition)->offset = logical_offset;
  context_.throw_if_cancelled();
  rd_kafka_offsets_for_times(client_.get(), list.get(), kLookupWaitMs);
  for (const auto& entry : entries(*list)) {
    if (entry.err == RD_KAFKA_RESP_ERR_NO_ERROR && entry.offset >= 0) offsets[&positions_.at(entry.topic, entry.partition)] = entry.offset;
  }
  return offsets;
}

void Consumer::measure_logs() {
  std::vector<Position*> need_start;
  std::vector<Position*> need_end;
  for (const auto& [position, has_leader] : listed_) {
    if (!has_leader) continue;
    const bool is_owned = owned_.contains(position);
    if (position->hold || (is_owned && position->fetched == kNoOffset)) need_start.push_back(position);
    if (is_owned) need_end.push_back(position);
  }
  for (const auto& [position, offset] : look_up(need_start, RD_KAFKA_OFFSET_BEGINNING)) {
    if (position->hold) gaps_.measure(*position, offset);
    if (const auto owned = owned_.find(position); owned != owned_.end()) owned->second.log_start = offset;
  }
  for (const auto& [position, offset] : look_up(need_end, RD_KAFKA_OFFSET_END)) owned_.at(position).log_end = offset;
  publish_lag();
}

void Consumer::publish_lag() {
  std::int64_t lag = 0;
  for (const auto& [position, owned] : owned_) {
    const std::int64_t next = position->hold || position->fetched == kNoOffset ? owned.log_start : position->fetched;
    lag += std::max<std::int64_t>(owned.log_end - next, 0);
  }
  lag_.set(static_cast<double>(lag));
}

void Consumer::skip_gaps(const std::deque<Message>& unacked) {
  measure_logs();
  gaps_.skip(unacked);
  if (!owned_.empty() || !subscription_.empty()) outdated_at_ = {};  // librdkafka cannot seek in a partition after an offset error
}

void Consumer::check_topic_ids() {
  std::set<std::string> topics;
  for (const auto& [position, owned] : owned_) {
    if (!position->hold && listed_.contains(position)) topics.insert(position->topic);
  }
  const auto ids = find_topic_ids(client_, topics, context_);
  for (const auto& [position, owned] : owned_) {
    const auto found = ids.find(position->topic);
    position->id_confirmed = found != ids.end() && found->second == position->topic_id;
    if (position->hold || position->id_confirmed || found == ids.end()) continue;
    if (position->topic_id != 0 && position->fetched != kNoOffset) {
      hold(*position);
      continue;
    }
    position->topic_id = found->second;
    if (position->fetched != kNoOffset) positions_.mark_changed();  // otherwise it is stored with the first offset
  }
}

// An idle partition needs no further verification: a recreated topic makes its offset invalid, or delivers records.
void Consumer::start_verification() {
  std::vector<Position*> assigned;
  std::vector<Position*> due;
  for (auto& [position, owned] : owned_) {
    const bool is_new = std::exchange(owned.is_new, false);
    if (position->hold || position->fetched <= 0 || !(is_new || position->candidate.first.exists())) continue;
    (is_new ? assigned : due).push_back(position);
    if (is_new && position->fingerprint.first.exists()) verify_until_ = Clock::now() + kVerificationWait;
  }
  verifier_.start(assigned, /*after_absence=*/true);
  verifier_.start(due, /*after_absence=*/false);
}

bool Consumer::finish_verification(const PollRequest& request) {
  const bool waits = Clock::now() < verify_until_;
  context_.throw_if_cancelled();
  const LogVerifier::Findings findings = verifier_.poll(waits ? std::min(remaining_wait_ms(request), kPollWaitMaxMs) : 0);
  for (Position* replaced : findings.replaced) hold(*replaced);
  for (const Position* unverified : findings.unverified) gaps_.doubt(*unverified);
  if (verifier_.is_idle()) verify_until_ = {};
  return !waits || verifier_.is_idle();
}

int Consumer::remaining_wait_ms(const PollRequest& request) const {
  const std::uint64_t wait_ns = request.wait_until_ns - std::min(request.wait_until_ns, context_.monotonic_ns());
  return static_cast<int>(std::min<std::uint64_t>(wait_ns / 1'000'000, kPollWaitMaxMs + 1));
}

void Consumer::fetch(const PollRequest& request, std::deque<Message>& out) {
  rd_kafka_poll(client_.get(), 0);
  if (Clock::now() >= next_refresh_) refresh();
  if (Clock::now() >= next_commit_) {
    next_commit_ = Clock::now() + kCommitInterval;
    if (in_group()) commit();
    publish_lag();
  }
  if (!finish_verification(request)) return context_.wake();
  std::uint64_t bytes = 0;
  std::uint32_t count = 0;
  while (count < request.max_records && bytes < request.max_bytes) {
    if (next_refresh_ == Clock::time_point{}) {
      context_.wake();
      break;
    }
    int wait_ms = 0;
    if (count == 0) {
      context_.throw_if_cancelled();
      wait_ms = remaining_wait_ms(request);
    }
    const Handle<rd_kafka_message_t> message(rd_kafka_consumer_poll(client_.get(), std::min(wait_ms, kPollWaitMaxMs)));
    if (rebalance_error_) std::rethrow_exception(rebalance_error_);
    if (!message) {
      if (wait_ms > kPollWaitMaxMs) context_.wake();  // else the daemon sleeps for the rest of the wait
      break;
    }
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR && message->err != RD_KAFKA_RESP_ERR__PARTITION_EOF) {
      handle_error(*message);
    } else if (const auto size = take(*message, out)) {
      bytes += *size;
      ++count;
    }
  }
  if (count > 0) client_.wake_fetchers();
}

bool Consumer::has_reached_ends() const {
  const bool awaits_group = !subscription_.empty() && !is_assigned_;
  if (awaits_group || next_refresh_ == Clock::time_point{} || is_outdated()) return false;
  return std::ranges::all_of(owned_, [](const auto& entry) { return entry.second.has_ended || entry.first->hold.has_value(); });
}

std::optional<std::size_t> Consumer::take(const rd_kafka_message_t& message, std::deque<Message>& out) {
  Position& position = positions_.at(rd_kafka_topic_name(message.rkt), message.partition);
  const auto owned = owned_.find(&position);
  if (owned == owned_.end() || owned->second.stopped) return std::nullopt;
  clear_unreadable(position);
  if (std::exchange(owned->second.is_silent, false)) context_.clear_condition("kafka.unreadable", position.topic);
  if (message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
    owned->second.has_ended = true;
    // An empty partition gets an offset too. Otherwise records that come and go while the source is stopped would leave no gap.
    if (message.offset <= position.fetched) return std::nullopt;
    out.emplace_back(position, message.offset);
  } else {
    try {
      out.emplace_back(message, position, settings_.metadata_headers, block_);
    } catch (const ConnectorError& error) {
      give_up(position, error.what());
      return std::nullopt;
    }
    position.sample(message);
  }
  position.fetched = out.back().offset + 1;
  return out.back().bytes();
}

void Consumer::handle_error(const rd_kafka_message_t& message) {
  const std::string reason = rd_kafka_message_errstr(&message);
  switch (message.err) {
    case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
      if (!in_group()) return;
      break;
    case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
    case RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION:
    case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART:
      next_refresh_ = {};
      return;
    default:
      break;
  }
  if (message.rkt != nullptr && message.err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED) {
    const std::string topic = rd_kafka_topic_name(message.rkt);
    for (auto& [position, owned] : owned_) {
      if (position->topic == topic) owned.is_silent = owned.has_ended = true;
    }
    return report_denied(topic);  // librdkafka keeps trying
  }
  if (message.rkt != nullptr && message.partition >= 0) {
    Position& position = positions_.at(rd_kafka_topic_name(message.rkt), message.partition);
    const auto owned = owned_.find(&position);
    if (owned == owned_.end() || owned->second.stopped) return;
    if (is_out_of_range(message) && position.fetched != kNoOffset) return hold(position);
    if (message.err != RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET) return give_up(position, reason);
  }
  context_.log(LogLevel::kWarn, "cannot read records: " + reason);
  client_.fail("read records", message.err);
}

void Consumer::hold(Position& position) {
  gaps_.hold(position);
  clear_unreadable(position);
  stop(position);
  next_refresh_ = {};  // measures and reports the gap
}

// librdkafka would skip a batch that it cannot decode.
void Consumer::give_up(Position& position, const std::string& reason) {
  stop(position);
  const bool is_repeated = std::exchange(position.unreadable, true);
  owned_.at(&position).has_ended = is_repeated;
  outdated_at_ = std::min(outdated_at_, Clock::now() + (is_repeated ? kUnreadableRetry : kUnreadableFirstRetry));
  const std::string offset = position.fetched == kNoOffset ? "its start" : "offset " + std::to_string(position.fetched);
  context_.set_condition({.code = "kafka.unreadable",
                          .subject = position.subject(),
                          .severity = Severity::kError,
                          .text = "cannot read " + position.description() + " at " + offset + ": " + reason,
                          .hint = "the source tries again every minute; repair the partition, or delete its records up to the bad one"});
}

void Consumer::stop(Position& position) {
  const auto owned = owned_.find(&position);
  if (owned == owned_.end()) return;
  owned->second.stopped = true;
  const Handle<PartitionList> list(rd_kafka_topic_partition_list_new(1));
  rd_kafka_topic_partition_list_add(list.get(), position.topic.c_str(), position.partition);
  rd_kafka_pause_partitions(client_.get(), list.get());  // outlasts a rebalance
}

void Consumer::report_denied(const std::string& topic) const {
  context_.set_condition({.code = "kafka.unreadable",
                          .subject = topic,
                          .severity = Severity::kError,
                          .text = "this user may not read Kafka topic " + topic,
                          .hint = "grant the Read permission on the topic"});
}

void Consumer::clear_unreadable(Position& position) const {
  if (std::exchange(position.unreadable, false)) context_.clear_condition("kafka.unreadable", position.subject());
}

}  // namespace sluice::kafka
