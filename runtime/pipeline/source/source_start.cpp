// SPDX-License-Identifier: Apache-2.0
// From a loaded plugin to a source that is open where it left off.
#include <algorithm>
#include <span>

#include <fmt/format.h>

#include "runtime/changes/json_fields.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/source/position_origin.hpp"
#include "runtime/pipeline/source/sink_reservations.hpp"
#include "runtime/pipeline/source/source_worker.hpp"
#include "runtime/pipeline/supervisor/existing_tables.hpp"
#include "runtime/plugin/loaded_plugin.hpp"

namespace sluice::pipeline {
namespace {

ReconnectPolicy::Reopen when_to_reopen(const plugin::ConnectorDescriptor& source) {
  if (source.drains) return ReconnectPolicy::Reopen::kNever;
  // Closing a local source would drop its listening port, and the unread rest of a file that was deleted.
  return source.node_local ? ReconnectPolicy::Reopen::kIfUnsafe : ReconnectPolicy::Reopen::kAfterErrors;
}

// Without steps and formats, the setting `event` does nothing in a source but split arrays.
bool only_splits_arrays(const config::ConnectorConfig& source) {
  const boost::json::value chain = changes::parse_or_null(source.transforms_json);
  return chain.is_object() && chain.get_object().size() == 1 && chain.get_object().contains("event");
}

}  // namespace

SourceWorker::SourceWorker(WorkerContext context) : Worker(std::move(context)), rate_(rate_of(context_), now()) {}
SourceWorker::~SourceWorker() = default;

Ending SourceWorker::work(const std::shared_ptr<plugin::LoadedPlugin>& plugin) {
  auto ending = [&]() -> std::optional<Ending> {
    const auto index = plugin->find(/*is_sink=*/false, config().connector);
    if (!index) return failed(index.error());
    descriptor_ = plugin->description().connectors[*index];
    const config::BatchingConfig batching = effective_batching(config().batching, descriptor_.bulk);
    // A source in a child process sends a whole poll before it learns that the batch is full, and would send the same poll for ever.
    const bool is_in_child = config().isolation == config::Isolation::kProcess || plugin->description().file.extension() == ".py";
    // A step in another process may be slow, and a larger poll would only delay its records.
    const bool may_grow = !transformer_ || (transformer_->is_stateless() && !is_in_child);
    records_max_ = may_grow ? batching.records_max : config().batching.records_max;
    if (context_.store->writer.has_transactions() && descriptor_.bulk && batching.records_is_default) {
      records_max_ *= 10;  // a transaction takes tens of milliseconds, whatever its size
    }
    pacer_ = PollPacer(batching.min_interval);
    context_.board->update([&](ConnectorStatus& status, StateTracker&, Instant) { status.plugin_version = descriptor_.version; });
    if (auto stopped = prepare_outputs()) return stopped;
    if (records_max_ > config().batching.records_max && !context_.store->writer.has_transactions() && !is_in_child && !transformer_)
      batch_->limit_growth_beyond(config().batching.records_max);
    if (auto stopped = create_instance(plugin)) return stopped;
    return restore_and_open();
  }();
  if (!ending) ending = serve();
  if (instance_) wind_down();
  return *std::move(ending);
}

std::optional<Ending> SourceWorker::prepare_outputs() {
  return persist([&](std::uint32_t) -> std::optional<plugin::Outcome> {
    if (config().failure.record == config::Disposition::kDeadLetter) {
      if (const auto dead_letters = prepare_dead_letters(); !dead_letters) return to_outcome(dead_letters.error());
    }
    if (const auto loaded = load_conditions(); !loaded) return to_outcome(loaded.error());
    if (auto failure = begin_outputs()) return failure;
    const auto lock = context_.roster->lock_origin();
    return check_origin(*context_.store, config());
  });
}

std::optional<plugin::Outcome> SourceWorker::begin_outputs() {
  const bool waits = descriptor_.can_wait || context_.sources_wait;
  if (waits && context_.known_sinks && context_.store->topics.has_retention_holds()) backlog_.emplace(context_);
  if (DroppedTopics::applies_to(context_) && !(transformer_ && transformer_->routes())) dropped_topics_.emplace(context_);
  const auto note_gone = [this](const client::TopicName& topic) {
    if (dropped_topics_) dropped_topics_->note(topic);
  };
  const auto find_copy = [this](std::string_view topic) { return copies_ ? copies_->find(topic) : std::nullopt; };
  const auto open_topic = [this](const client::TopicName& name, std::uint32_t output) -> Result<client::TopicInfo> {
    const config::StreamConfig& stream = config().streams[output];
    SLUICE_TRY(auto topic, name == stream.name ? ensure_stream(stream) : ensure_topic(name, stream.topic));
    layouts_.watch(topic);
    if (copies_) copies_->opened(topic);
    if (backlog_) SLUICE_CHECK(backlog_->watch(topic));
    if (!backlog_ && context_.known_sinks) SLUICE_CHECK(reserve_for_sinks(*context_.store, topic, context_.known_sinks()));
    return topic;
  };
  batch_ =
      std::make_unique<SourceBatch>(SourceBatch::Options{.connector = config().key,
                                                         .plugin_version = descriptor_.version,
                                                         .cluster_id = context_.cluster_id,
                                                         .refused = config().failure.record,
                                                         .seed = system_random().next(),
                                                         .open_topic = open_topic,
                                                         .find_copy = find_copy,
                                                         .accepts_blocks = [this] { return context_.store->writer.accepts_row_blocks(); },
                                                         .defers_topics = transformer_ && transformer_->routes(),
                                                         .stops_at_truncation = config().safeguards.stops_at_truncation,
                                                         .on_table_gone = note_gone});
  if (transformer_) {
    const std::uint32_t usual_max = context_.store->writer.has_transactions() ? records_max_ : config().batching.records_max;
    transforms_ = std::make_unique<SourceTransforms>(*transformer_, *batch_, std::min(usual_max, records_max_), records_max_,
                                                     only_splits_arrays(config()));
  }
  partitions_.clear();
  for (std::uint32_t output = 0; output < config().streams.size(); ++output) {
    const auto topic = open_topic(config().streams[output].name, output);
    if (!topic) return to_outcome(topic.error());
    // Not earlier: a node of a new cluster may learn the feature level only with its first topic.
    if (output == 0 && TopicCopies::serves(context_)) {
      copies_ = std::make_shared<TopicCopies>(context_);
      copies_->opened(*topic);
    }
    const std::size_t first = partitions_.size();
    for (const client::PartitionInfo& partition : topic->partitions) {
      // A source cannot leave a partition out: keys belong to it, and its newest state may be there.
      if (partition.refused) return to_outcome(*partition.refused);
      partitions_.push_back(partition.ref);
    }
    if (first == 0) first_output_partitions_ = narrow<std::uint32_t>(partitions_.size());
    batch_->add_output(topic->name, std::span(partitions_).subspan(first), topic->options.partitioner);
  }
  // Also if the source has splits: the connector's own state is from before it had them.
  const std::string whole(plugin::kWholeOrigin);
  auto begun = std::move(begin_splits({&whole, 1}).front());
  if (!begun) return std::move(begun).error();
  splits_.insert_or_assign(whole, *std::move(begun));
  return std::nullopt;
}

std::optional<Ending> SourceWorker::create_instance(const std::shared_ptr<plugin::LoadedPlugin>& plugin) {
  plugin::InstanceOptions options = instance_options();
  if (copies_) options.job.topic_copy = std::bind_front(&TopicCopies::prepare, copies_);
  auto created = plugin::SourceInstance::create(plugin, descriptor_.id, std::move(options));
  if (!created) return failed(std::move(created).error());
  instance_ = *std::move(created);
  watch(instance_);
  if (auto too_many = check_workers()) return failed(*std::move(too_many));
  return std::nullopt;
}

std::optional<Ending> SourceWorker::restore_and_open() {
  auto ended = persist([&](std::uint32_t attempt) -> std::optional<plugin::Outcome> {
    SourceSplit& whole = splits_.at(std::string(plugin::kWholeOrigin));
    if (auto failure = restore(whole)) return failure;
    const bool matches_tables = !whole.saved() && context_.match_tables && descriptor_.action(kMatchTablesAction) != nullptr;
    const auto settings = matches_tables ? context_.match_tables(stop_token()) : config().plugin_config_json;
    const auto opened = settings ? call([&] { return instance_->open(*settings, whole.saved(), call_options(attempt)); })
                                 : std::unexpected(settings.error());
    if (opened) return std::nullopt;
    plugin::Outcome failure = opened.error();
    limit_refusals(failure);
    return failure;
  });
  if (ended) return ended;
  reconnect().opened(when_to_reopen(descriptor_));
  return persist([&](std::uint32_t) { return update_splits(); });
}

}  // namespace sluice::pipeline
