// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/tap_source.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/taps/stored_state.hpp"

namespace sluice::taps {
namespace {

constexpr Duration kFirstRetryDelay{1000};
constexpr Duration kRetryDelayMax{300'000};
constexpr std::int64_t kDoublingsMax = 16;
constexpr std::int64_t kFailuresBeforeIsolation = 2;  // the first one is often transient

}  // namespace

Schedule::Schedule(const TapSettings& settings, Protocol& protocol, Context& context)
    : settings_(settings),
      protocol_(protocol),
      context_(context),
      program_(settings, protocol, context),
      runs_(context.counter("runs_succeeded", "Runs of the program that succeeded.")),
      failed_runs_(context.counter("runs_failed", "Runs of the program that failed.")) {}

void Schedule::open(std::optional<std::string_view> state) {
  if (state) {
    JsonDocument document;
    const JsonValue stored = unpack_state(*state, document);
    protocol_.restore(stored);
    for (const JsonValue name : stored["selected"]) tracked_.emplace(name.text());
    for (const JsonValue name : stored["resyncs"]) resyncs_.emplace(name.text());
    keeps_token_ = stored["keeps_token"].as_bool().value_or(false);
    program_.restore(stored);
  }
  try {
    // Only a check such as `doctor` sets a deadline.
    if (!program_.discover(context_.deadline_ns())) {
      return context_.set_condition(
          {"tap.discovery_pending", "", Severity::kInfo, "discovery has not finished, so the settings for streams were not checked", ""});
    }
  } catch (const CancelledError&) {
    throw;
  } catch (const OutcomeError& error) {
    // A reopened connector is a new object, so it cannot count its failures.
    if (settings_.max_failed_runs == 0 || error.outcome().code == "secret_state.unavailable") throw;
    failure_ = error.outcome();
    phase_ = Phase::kEnded;
    context_.set_condition({"tap.run_failed", "", Severity::kError, failure_->text, failure_->hint});
    return show_running("discovery has failed and will be retried");
  }
  configure();
}

void Schedule::configure() {
  std::vector<Stream> streams = protocol_.streams();
  if (!streams.empty()) select_streams(settings_, streams);
  protocol_.configure(streams);
  track_streams(streams);
  const auto selected = std::ranges::count(streams, true, &Stream::selected);
  show_running(streams.empty() ? "a run has not finished"
                               : fmt::format("a run of {} of {} streams has not finished", selected, streams.size()));
  streams_ = std::move(streams);
  context_.clear_condition("tap.discovery_pending");
}

void Schedule::plan() {
  apply_resyncs();
  choose_streams();
  if (running_.empty() && !streams_.empty()) {
    phase_ = Phase::kEnded;
    return;
  }
  if (ChangeEvents* const changes = program_.changes()) changes->plan(streams_, running_, protocol_);
  call_ = protocol_.begin_run(running_);
  phase_ = Phase::kStoringPlan;
}

// A stream restarts once in a round, because a faulty program could make it restart in every run.
void Schedule::apply_resyncs() {
  ChangeEvents* const changes = program_.changes();
  for (const std::string& stream : changes != nullptr ? changes->restarts() : std::vector<std::string>()) {
    if (restarted_.insert(stream).second) resyncs_.insert(stream);
  }
  for (const std::string& stream : std::exchange(resyncs_, {})) {
    if (changes != nullptr) {
      changes->reload(stream, protocol_);
    } else {
      protocol_.reset(stream);
    }
    // A stream that the catalog lacks comes with one of the others.
    const bool is_listed = std::ranges::count(streams_, stream, &Stream::name) > 0;
    for (const Stream& other : streams_) {
      if (!is_listed || other.name == stream) pending_.insert(other.name);
    }
    program_.output().state_changed = true;
  }
}

// After repeated failures the streams take turns, so that one which always fails does not keep the program from the others.
void Schedule::choose_streams() {
  std::map<std::string, std::set<std::string>> groups;
  for (const Stream& stream : streams_) {
    if (stream.selected) groups[protocol_.runs_alone(stream) ? stream.name : ""].insert(stream.name);
  }
  const auto is_pending = [&](const std::string& name) { return pending_.contains(name); };
  std::erase_if(groups, [&](const auto& group) { return std::ranges::none_of(group.second, is_pending); });
  pending_.clear();
  for (const auto& [name, group] : groups) pending_.insert(group.begin(), group.end());
  running_ = pending_;
  if (failures_in_a_row_ < kFailuresBeforeIsolation || groups.empty()) return;
  auto next = groups.upper_bound(last_alone_);
  if (next == groups.end()) next = groups.begin();
  last_alone_ = next->first;
  running_ = next->second;
}

void Schedule::end_run(bool succeeded) {
  for (const std::string& name : succeeded ? running_ : program_.completed_streams()) pending_.erase(name);
  const auto is_new = [&](const std::string& name) { return !restarted_.contains(name); };
  const std::vector<std::string> restarts = program_.changes() != nullptr ? program_.changes()->restarts() : std::vector<std::string>();
  phase_ = Phase::kEnded;
  if (succeeded && (!pending_.empty() || !resyncs_.empty() || std::ranges::any_of(restarts, is_new))) return plan();
  if (succeeded && !restarts.empty()) {
    throw ConnectorError("tap.run_failed", fmt::format("the key or the columns of {} changed during two runs in a row", restarts.front()),
                         {.hint = "the stream is read again; if its key keeps changing, set key_fields"});
  }
  // A failure after the last stream, such as an exit code, may concern any of them.
  if (!succeeded && pending_.empty()) pending_ = running_;
  const bool keeps_token = !program_.config().is_changed() && (succeeded || keeps_token_);
  if (std::exchange(keeps_token_, keeps_token) != keeps_token) program_.output().state_changed = true;
}

// A pattern keeps matching other streams after one is renamed or its privilege is revoked.
void Schedule::track_streams(const std::vector<Stream>& streams) {
  std::set<std::string> tracked;
  std::set<std::string> gone = tracked_;
  for (const Stream& stream : streams) {
    gone.erase(stream.name);
    if (stream.selected) tracked.insert(stream.name);
    program_.listener().clear_warning("tap.stream_gone", stream.name);
  }
  for (const std::string& name : gone) {
    const auto matches = [&](const std::string& pattern) { return ::fnmatch(pattern.c_str(), name.c_str(), FNM_NOESCAPE) == 0; };
    if (streams.empty() || std::ranges::none_of(settings_.select, matches)) continue;
    tracked.insert(name);
    program_.listener().warn({"tap.stream_gone", name, Severity::kWarning,
                              fmt::format("the stream {} is no longer read, because discovery does not find it", name),
                              "restore it or its permissions at the origin, or narrow `select` so that it does not match"});
  }
  if (tracked != tracked_) program_.output().state_changed = true;
  tracked_ = std::move(tracked);
}

void Schedule::show_running(std::string text) {
  context_.set_finished(false);
  context_.set_condition({"source.run_pending", "", Severity::kInfo, std::move(text), ""});
  context_.clear_condition("source.run_finished");
}

void Schedule::poll(const PollRequest& request, SourceWriter& writer) {
  if (std::exchange(has_acted_, false)) program_.output().state_changed = true;
  if (!has_output()) fill(request);
  if (has_output()) return emit(writer);
  if (phase_ == Phase::kEnded) conclude();
  if (phase_ != Phase::kWaiting || !failure_) return;
  failure_->retry_after = Duration((due_ns_ - std::min(due_ns_, context_.monotonic_ns())) / 1'000'000 + 1);
  throw OutcomeError(*failure_);
}

void Schedule::fill(const PollRequest& request) {
  if (phase_ == Phase::kEnded || (phase_ == Phase::kWaiting && context_.monotonic_ns() < due_ns_)) return;
  const Program::Output& output = program_.output();
  // A program that prints only states or logs must not keep the poll from returning.
  const std::uint64_t end_ns = std::max(request.wait_until_ns, time_after_ns(context_.monotonic_ns(), Duration(100)));
  try {
    bool has_read = true;
    while (has_read && phase_ != Phase::kEnded && output.records.size() < request.max_records && output.bytes < request.max_bytes &&
           context_.monotonic_ns() < end_ns)
      step(has_output() ? 0 : request.wait_until_ns, has_read);
  } catch (const CancelledError&) {
    throw;
  } catch (const OutcomeError& error) {
    failure_ = error.outcome();
    // A table can vanish for a moment, as during a migration.
    if (failure_->code == "tap.not_in_catalog") failure_->outcome_class = OutcomeClass::kTransient;
    if (phase_ == Phase::kReading) end_run(/*succeeded=*/false);
    phase_ = Phase::kEnded;
  }
}

void Schedule::step(std::uint64_t deadline_ns, bool& has_read) {
  if (program_.active()) {
    has_read = program_.advance(deadline_ns) || !program_.active() || context_.monotonic_ns() < deadline_ns;
  } else if (phase_ == Phase::kWaiting) {
    failure_.reset();
    phase_ = Phase::kDiscovering;
    show_running("discovery has not finished");
    program_.start_discovery();
  } else if (phase_ == Phase::kDiscovering) {
    configure();
    restarted_.clear();
    if (context_.monotonic_ns() >= next_round_ns_) {
      is_full_round_ = true;
      next_round_ns_ = time_after_ns(context_.monotonic_ns(), settings_.interval);
      for (const Stream& stream : streams_) pending_.insert(stream.name);
    }
    plan();
  } else if (phase_ == Phase::kStoringPlan) {
    has_read = !has_output();
    if (!has_read) return;
    phase_ = Phase::kReading;
    program_.start_run(std::exchange(call_, {}));
  } else {
    end_run(/*succeeded=*/true);
  }
}

void Schedule::emit(SourceWriter& writer) {
  const Program::Output& output = program_.output();
  std::vector<Header> headers;
  for (emitted_ = stored_; emitted_ < output.records.size(); ++emitted_) {
    const TapRecord& record = output.records[emitted_];
    headers.clear();
    for (const auto& [name, value] : record.headers) headers.emplace_back(name, value);
    const SourceRecord view{.key = record.key,
                            .payload = record.payload,
                            .headers = headers,
                            .origin_timestamp_us = record.time_us,
                            .format = Format::kJson,
                            .topic = record.topic};
    if (writer.append(view, {.partition = record.is_ordered ? 0 : SLUICE_ANY_PARTITION}) == AppendResult::kFull) return;
  }
  if (!output.state_changed) return;
  std::string state;
  JsonWriter json(state, JsonWriter::Text::kUnchecked);
  json.begin_object().raw_members(protocol_.state());
  json.key("selected").strings(tracked_).key("resyncs").strings(resyncs_).key("keeps_token").boolean(keeps_token_);
  program_.write_state_members(json);
  json.end_object();
  writer.checkpoint(pack_state(std::move(state)));
}

void Schedule::on_result(BatchResult result) {
  if (result == BatchResult::kNacked) return;
  stored_ = emitted_;
  if (stored_ < program_.output().records.size()) return;
  if (ChangeEvents* const changes = program_.changes()) changes->show_tables();
  program_.output() = {};
  stored_ = emitted_ = 0;
  context_.wake();  // the host would idle after a poll that had only a state
}

std::string Schedule::act(const ActionRequest& request) {
  if (request.name == "tables") {
    const ChangeEvents* const changes = program_.changes();
    return ObjectText().set("streams", describe_streams(streams_)).set("tables", changes != nullptr ? changes->list_tables() : "[]").text();
  }
  std::string result;
  if (request.name == "snapshot") {
    result = request_resync(request.arguments);
  } else {
    JsonWriter(result).begin_object().key("cleared").number(program_.clear_record_warnings()).end_object();
  }
  has_acted_ = true;
  context_.wake();
  return result;
}

std::string Schedule::request_resync(std::string_view arguments) {
  JsonDocument document;
  const JsonValue given = document.parse(arguments);
  const std::string name(given["table"].text());
  if (name.empty() || given["keys"].exists())
    throw RecordError("tap.not_in_catalog", "the request must name a whole stream", {.hint = R"(send {"table": "orders"})"});
  if (streams_.empty() && !tracked_.empty()) throw ConnectorError("tap.run_failed", "discovery has not succeeded yet");
  std::set<std::string> names;
  for (const Stream* stream : matching_streams(streams_, name)) {
    if (stream->selected) names.insert(stream->name);
  }
  if (streams_.empty()) names.insert(name);
  if (names.empty()) {
    throw RecordError("tap.not_in_catalog", fmt::format("`{}` matches no selected stream", name),
                      {.hint = "the connector's action `tables` lists the streams"});
  }
  resyncs_.insert(names.begin(), names.end());
  due_ns_ = 0;
  context_.set_finished(false);
  std::string result;
  JsonWriter(result, JsonWriter::Text::kUnchecked).begin_object().key("tables").strings(names).end_object();
  return result;
}

void Schedule::conclude() {
  phase_ = Phase::kWaiting;
  if (!failure_) {
    runs_.add();
    failures_in_a_row_ = 0;
    const std::uint64_t now_ns = context_.monotonic_ns();
    if (std::exchange(is_full_round_, false)) next_round_ns_ = time_after_ns(now_ns, settings_.interval);
    const auto wait = std::chrono::duration_cast<Duration>(std::chrono::nanoseconds(next_round_ns_ - std::min(next_round_ns_, now_ns)));
    due_ns_ = resyncs_.empty() ? next_round_ns_ : 0;
    const std::string text = fmt::format("the last run read {} records and finished at {}; the next one starts {} later",
                                         program_.take_row_count(), us_to_rfc3339(context_.wall_us()), format_duration(wait));
    context_.log(LogLevel::kInfo, text);
    context_.clear_condition("tap.run_failed");
    context_.set_condition({"source.run_finished", "", Severity::kInfo, text, ""});
    context_.set_finished(resyncs_.empty());
    return context_.clear_condition("source.run_pending");
  }
  failed_runs_.add();
  program_.take_row_count();
  const Duration delay = std::min(kRetryDelayMax, kFirstRetryDelay * (1 << std::min(failures_in_a_row_, kDoublingsMax)));
  due_ns_ = time_after_ns(context_.monotonic_ns(), delay);
  if (++failures_in_a_row_ == settings_.max_failed_runs) failure_->outcome_class = OutcomeClass::kFatal;
  // The host counts the next poll as a recovery, although that run may fail too.
  context_.set_condition({"tap.run_failed", "", Severity::kError, "the last run failed: " + failure_->text, failure_->hint});
  show_running(fmt::format("no run has succeeded in {} attempts", failures_in_a_row_));
}

std::string discover_streams(const TapSettings& settings, Protocol& protocol, Context& context, std::string_view arguments) {
  Program program(settings, protocol, context);
  JsonDocument document;
  JsonDocument state_document;
  const JsonValue given = document.parse(arguments);
  if (program.config().has_refresh_token() && !given["spend_token"].as_bool().value_or(false)) {
    if (!given["source_state"].exists()) return R"({"needs":"source_state"})";
    const std::string state = base64_decode(given["source_state"].text()).value_or("");
    if (state.empty() || !unpack_state(state, state_document)["keeps_token"].as_bool().value_or(false)) {
      throw RecordError(
          "tap.spends_token", "discovery could spend the refresh token in the config",
          {.hint = R"(use the running connector's action `tables`, or send {"spend_token": true} if the token does not rotate)"});
    }
  }
  program.allow_spending_token();
  program.discover(SLUICE_NO_DEADLINE);
  std::vector<Stream> streams = protocol.streams();
  std::string problem;
  try {
    if (!streams.empty()) select_streams(settings, streams);
    protocol.configure(streams);
  } catch (const FatalError& error) {
    problem = error.what();  // the list helps to correct the settings
  }
  return ObjectText().set("streams", describe_streams(streams)).set("problem", problem.empty() ? "null" : json_string(problem)).text();
}

}  // namespace sluice::taps
