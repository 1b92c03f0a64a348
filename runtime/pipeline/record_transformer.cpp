// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/record_transformer.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/entry/limits.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/changes/outbox_update.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/config/transform_config.hpp"
#include "runtime/pipeline/sink/lane.hpp"
#include "runtime/pipeline/transforms/transform_status.hpp"
#include "runtime/transform/parallel/helper_pool.hpp"
#include "runtime/transform/parallel/parallel_chain.hpp"

namespace sluice::pipeline {
namespace {

// A chain cannot be interrupted, so these limit the work that is wasted once the outputs are too large.
constexpr std::size_t kChainRunRecordsMax = 1000;
constexpr std::size_t kStatelessRunRecordsMax = 10'000;

std::string step_error_text(std::string_view step, const Error& error, const config::ConnectorConfig& config) {
  return clean_text(fmt::format("{}: {}", step, error.message()), plugin::kOutcomeTextBytesMax, config.secrets);
}

OutputViews failed_outputs(std::string_view step, const Error& error, const config::ConnectorConfig& config) {
  auto outcome = std::make_unique<plugin::Outcome>();
  outcome->outcome_class = plugin::OutcomeClass::kPermanent;
  outcome->scope = plugin::Scope::kRecord;
  outcome->code = "pipeline.transform_failed";
  outcome->text = step_error_text(step, error, config);
  outcome->hint = "Run `sluice preview` on the record to see it after each step.";
  return {.failure = std::move(outcome)};
}

Result<void> add_part(const transform::Output& output, std::string_view topic, std::uint64_t bytes_max, OutputViews& out) {
  const std::uint64_t bytes = record_bytes(output.record);
  if (bytes > bytes_max) return fail(sluice::Errc::kLimit, fmt::format("a record has {} bytes; max_record_bytes is {}", bytes, bytes_max));
  out.bytes += bytes + entry::kMessageHeaderBytes + entry::kEntryAlignment;
  if (out.bytes > kTransformedBytesMax)
    return fail(sluice::Errc::kLimit, fmt::format("the records made from one record exceed {} bytes", kTransformedBytesMax));
  if (output.topic == topic || output.topic.starts_with(transform::kSinkRouteMark)) return {};
  if (const std::size_t slash = output.topic.find('/'); slash != std::string_view::npos)
    return metadata::validate(client::TopicName{std::string(output.topic.substr(0, slash)), std::string(output.topic.substr(slash + 1))});
  return metadata::validate(client::TopicName{"stream", std::string(output.topic)});
}

bool is_outbox_update(const transform::Transformed& result) {
  if (result.failure) return result.failure->error.message() == changes::kOutboxUpdate;
  return !result.tolerated.empty() && result.tolerated.back().error.message() == changes::kOutboxUpdate;
}

void log_raised(const config::ConnectorConfig& config, const std::vector<plugin::Condition>& raised) {
  for (const plugin::Condition& condition : raised)
    logging::Logger(config.key).warn("{} [{}] {}", condition.text, condition.code, condition.hint);
}

OutputViews check_views(const transform::Transformed& result, std::string_view topic, const config::ConnectorConfig& config) {
  if (result.failure) return failed_outputs(result.failure->step, result.failure->error, config);
  if (result.outputs.size() > 1 && std::ranges::count_if(result.outputs, changes::has_position, &transform::Output::record) > 1) {
    const Error error(sluice::Errc::kInvalidArgument,
                      "several change events have the same source position and would be dropped as duplicates; use unwrap_envelope first, "
                      "or delete the field source.commit_lsn or $headers.sluice.position");
    return failed_outputs("output of the transforms", error, config);
  }
  OutputViews out{.parts = result.outputs};
  for (const transform::Output& output : result.outputs) {
    if (const auto added = add_part(output, topic, config.record_bytes_max, out); !added)
      return failed_outputs("output of the transforms", added.error(), config);
  }
  return out;
}

RecordOutputs copy_views(OutputViews views, std::string_view topic) {
  RecordOutputs out{.bytes = views.bytes, .failure = std::move(views.failure)};
  for (const transform::Output& output : views.parts) {
    out.parts.push_back({.record = Record::copy_of(output.record)});
    if (output.topic != topic) out.parts.back().topic = output.topic.substr(output.topic.starts_with(transform::kSinkRouteMark) ? 1 : 0);
  }
  return out;
}

}  // namespace

RecordOutputs check_outputs(const transform::Transformed& result, std::string_view topic, const config::ConnectorConfig& config) {
  return copy_views(check_views(result, topic, config), topic);
}

Result<std::unique_ptr<RecordTransformer>> RecordTransformer::create(const config::ConnectorConfig& config,
                                                                     std::shared_ptr<TransformStatus> status, const Clock& clock) {
  SLUICE_TRY(auto chain, config::make_chain(config));
  const auto copy = [&config] { return config::make_chain(config).value_or(nullptr); };
  chain = transform::in_parallel(std::move(chain), copy, transform::helper_count());
  return std::make_unique<RecordTransformer>(config, std::move(chain), std::move(status), clock);
}

RecordTransformer::RecordTransformer(const config::ConnectorConfig& config, std::unique_ptr<transform::Chain> chain,
                                     std::shared_ptr<TransformStatus> status, const Clock& clock)
    : config_(config), chain_(std::move(chain)), status_(std::move(status)), clock_(clock) {}
RecordTransformer::~RecordTransformer() = default;

Result<std::vector<SharedOutputs>> RecordTransformer::run(const TransformInputs& inputs, std::optional<std::uint64_t> scope) {
  std::vector<SharedOutputs> results;
  results.reserve(inputs.records.size());
  const auto keep = [&](std::size_t index, OutputViews& outputs) {
    results.push_back(std::make_shared<const RecordOutputs>(copy_views(std::move(outputs), inputs.topics[index])));
    return true;
  };
  SLUICE_CHECK(stream(inputs, keep, scope));
  return results;
}

Result<std::size_t> RecordTransformer::stream(const TransformInputs& inputs, const Consumer& consume, std::optional<std::uint64_t> scope) {
  const std::span<const RecordView> records = inputs.records;
  const Clock::Monotonic began = clock_.monotonic();
  const std::uint64_t start = position();
  std::size_t taken = 0;
  std::uint64_t bytes = 0;
  bool stopped = false;
  std::optional<std::string> unavailable;
  std::vector<LostChanges::Observation> changes;
  const auto take = [&](const transform::Transformed& result) {
    if (result.failure && result.failure->error.kind() == ErrorKind::kRetry) {
      unavailable = step_error_text(result.failure->step, result.failure->error, config_);
      return false;
    }
    OutputViews outputs = check_views(result, inputs.topics[taken], config_);
    const bool failed = outputs.failure != nullptr;
    if (failed) forget_from(start + taken);
    bytes += outputs.bytes;
    if (bytes > kTransformedBytesMax || !consume(taken, outputs)) return false;
    // A connector that stops at a failed record has not lost it.
    const bool lost = failed ? config_.failure.record != config::Disposition::kStop
                             : std::ranges::any_of(result.tolerated, &transform::ToleratedFailure::dropped);
    if (lost || !failed) LostChanges::observe(records[taken], lost && !is_outbox_update(result), changes);
    if (!result.tolerated.empty()) log_raised(config_, status_->steps.note(result.tolerated, clock_.wall()));
    ++taken;
    return true;
  };
  const auto receive = [&](std::size_t, const transform::Transformed& result) { stopped = stopped || !take(result); };
  const std::size_t count_max = is_stateless() ? kStatelessRunRecordsMax : kChainRunRecordsMax;
  while (taken < records.size() && !stopped) {
    const std::size_t first = taken;
    std::size_t count = 1;
    const auto topic_at = [&](std::size_t index) { return std::pair(inputs.streams[index], inputs.topics[index]); };
    while (count < count_max && first + count < records.size() && topic_at(first + count) == topic_at(first)) ++count;
    const auto part_of = [&](auto all) { return all.empty() ? all : all.subspan(first, count); };
    chain_->run(records.subspan(first, count),
                {.topic = inputs.topics[first],
                 .stream = inputs.streams[first],
                 .stored_at = part_of(inputs.stored_at),
                 .places = part_of(inputs.places),
                 .scope = scope},
                receive);
  }
  if (!records.empty()) status_->latencies->observe(Stage::kTransform, clock_.monotonic() - began);
  const std::vector<transform::FieldReport> reports = chain_->take_field_reports();
  log_raised(config_, status_->steps.note(reports, clock_.wall()));
  status_->keys.note(reports);
  forget_from(start + (unavailable ? 0 : taken));
  if (unavailable) return fail(sluice::Errc::kTimeout, *std::move(unavailable));
  if (const auto noted = status_->changes.note(changes); !noted) {
    forget_from(start);
    return fail(sluice::Errc::kTimeout, fmt::format("cannot store which tables lack a change: {}", noted.error().message()));
  }
  return taken;
}

bool RecordTransformer::routes() const {
  return chain_->routes();
}

bool RecordTransformer::is_stateless() const {
  return chain_->is_stateless();
}

std::uint64_t RecordTransformer::position() const {
  return chain_->position();
}

void RecordTransformer::forget_from(std::uint64_t position) {
  chain_->forget_from(position);
}

void RecordTransformer::cancel() {
  chain_->cancel();
}

}  // namespace sluice::pipeline
