// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/program.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <sluice/json_writer.hpp>

namespace sluice::taps {
namespace {

constexpr Duration kConfigCheckInterval{100};
constexpr std::size_t kFailureBytesMax = 700;
constexpr std::size_t kLoggedBytesMax = 4096;
constexpr std::size_t kRecordWarningBytesMax = 500;
constexpr std::size_t kQuotedBytesMax = 200;
constexpr std::size_t kWarningsMax = 4096;
constexpr std::size_t kShownWarningsMax = 48;  // the host keeps 64 conditions, and must have space for those that describe the run

// Text that a program printed without a line break can precede a message, so a line that may contain one is not plain text.
bool is_plain_text(std::string_view line) {
  if (line.starts_with("\xEF\xBB\xBF")) line.remove_prefix(3);
  const std::size_t first = line.find_first_not_of(" \t\r");
  return first == std::string_view::npos || (line[first] != '{' && line.find("\"type\"") == std::string_view::npos);
}

}  // namespace

Program::Program(const TapSettings& settings, Protocol& protocol, Context& context)
    : settings_(settings), protocol_(protocol), context_(context), config_(settings.config_json(), context) {
  if (settings.records == Records::kChanges) changes_.emplace(settings, context, listener());
  JsonDocument document;
  mask_.add_config(document.parse(config_.json()));
  for (const auto& [name, secret] : settings.secrets) mask_.add(secret.reveal());
  ObjectText variables;
  for (const auto& [name, value] : settings.env) variables.set(name, json_string(value));
  mask_.add_config(document.parse(variables.text()));
}

void Program::start_discovery() {
  if (auto call = protocol_.begin_discovery()) start(*std::move(call), /*is_discovery=*/true);
}

void Program::start_run(Call call) {
  start(std::move(call), /*is_discovery=*/false);
}

bool Program::discover(std::uint64_t deadline_ns) {
  start_discovery();
  while (active() && context_.monotonic_ns() < deadline_ns) advance(deadline_ns);
  return !active();
}

// `doctor` and the action `discover` have no secret state. A token that they spent would be lost, and one that the connector has spent
// could make the provider revoke the login.
void Program::prepare_config() {
  try {
    config_.load();
    config_.save();
    clear_warning("tap.config_changed", "");
  } catch (const FatalError& error) {
    if (error.outcome().code == "secret_state.unavailable" && config_.has_refresh_token() && !may_spend_token_) throw;
  } catch (const ConnectorError&) {
    if (config_.has_refresh_token()) throw;
  }
  JsonDocument document;
  mask_.add_config(document.parse(config_.json()));
}

void Program::start(Call call, bool is_discovery) {
  completed_.clear();
  census_.begin_run();
  prepare_config();
  ProcessSpec spec{.arguments = settings_.command, .files = std::move(call.files), .env = settings_.env, .directory = settings_.directory};
  spec.arguments.insert(spec.arguments.end(), call.arguments.begin(), call.arguments.end());
  spec.files.insert(spec.files.begin(), {"--config", config_.json()});
  for (ProcessSpec::File& file : spec.files) file.content = as_written(std::move(file.content));
  config_file_ = spec.files.front().content;
  collects_document_ = is_discovery && protocol_.catalog_is_document();
  document_.clear();
  invocation_ = std::make_unique<Invocation>(spec, settings_, mask_, context_);
}

bool Program::advance(std::uint64_t deadline_ns) {
  try {
    if (const std::uint64_t now_ns = context_.monotonic_ns(); now_ns >= config_check_ns_) {
      config_check_ns_ = time_after_ns(now_ns, kConfigCheckInterval);
      adopt_rewritten_config(/*has_ended=*/false);
    }
    const std::optional<std::string_view> line = invocation_->next_line(std::min(deadline_ns, config_check_ns_));
    if (line) read_line(*line);
    if (invocation_->ended()) finish();
    return line.has_value();
  } catch (const CancelledError&) {
    close();
    throw;
  } catch (const OutcomeError& error) {
    fail(error.outcome());
  }
}

void Program::close() {
  if (active()) adopt_rewritten_config(/*has_ended=*/false);
}

void Program::read_line(std::string_view line) {
  if (document_.empty() && is_plain_text(line)) {
    if (settings_.stray_output == StrayOutput::kLog) return log(LogLevel::kInfo, "stdout: " + std::string(line));
    throw ConnectorError("tap.invalid_output", "the program wrote a line that is not JSON: " + mask_.apply(line, kQuotedBytesMax),
                         {.hint = "set stray_output = \"log\" if the program prints its log to standard output"});
  }
  if (!collects_document_) return read_message(line);
  document_.append(line).push_back('\n');
  if (document_.size() > settings_.max_line_bytes.bytes) {
    throw FatalError("tap.line_too_long", fmt::format("the catalog is larger than {}", format_size(settings_.max_line_bytes)),
                     {.hint = "raise max_line_bytes, or limit the catalog in the program's config"});
  }
}

// The error does not quote the message, which may hold data or new credentials.
void Program::read_message(std::string_view text) {
  try {
    message_.parse(text);
  } catch (const RecordError& error) {
    const char* what = invocation_->line_is_unterminated() ? "a last line that is cut off" : "a message that is not valid";
    throw_invalid_message(fmt::format("{}: {}", what, error.what()));
  }
  protocol_.read(message_, *this);
}

void Program::finish() {
  const std::string exit_failure = invocation_->exit_failure();
  if (exit_failure.empty() && !document_.empty()) read_message(document_);
  document_ = {};
  if (auto reported = protocol_.end(exit_failure.empty(), *this)) throw OutcomeError(*std::move(reported));
  if (!exit_failure.empty())
    throw ConnectorError("tap.run_failed", exit_failure, {.hint = "the daemon's log has all of the program's standard error"});
  if (invocation_->left_output_open()) {
    warn_of_records(
        {"tap.output_left_open", "", Severity::kWarning,
         "a child still had the standard output open 5s after the program exited, and was killed; its remaining output is missing",
         "make the program wait for its children, or redirect the output of a child that writes no messages, and read the streams again if "
         "records are missing"});
  }
  adopt_rewritten_config(/*has_ended=*/true);
  (void)invocation_->error_tail();  // logs the rest
  invocation_.reset();
}

void Program::fail(Outcome outcome) {
  adopt_rewritten_config(/*has_ended=*/true);
  outcome.text = mask_.apply(outcome.text, kFailureBytesMax);
  if (const std::string tail = invocation_->error_tail(); !tail.empty()) outcome.text += "; its standard error ends with: " + tail;
  invocation_.reset();
  throw OutcomeError(std::move(outcome));
}

// Programs store a rotated OAuth token in their config file.
void Program::adopt_rewritten_config(bool has_ended) {
  std::string content = invocation_->process().read_file(0);
  if (content == config_file_) return;
  Message rewritten;
  try {
    rewritten.parse(content);
  } catch (const RecordError&) {
    if (has_ended) log(LogLevel::kWarn, "the program left invalid JSON in its config file; the next run gets the previous config");
    return;
  }
  replace_config(to_json(rewritten.root()));
  config_file_ = std::move(content);
}

void Program::replace_config(std::string json) {
  if (json == config_.json()) return;
  JsonDocument document;
  mask_.add_config(document.parse(json));
  config_.replace(std::move(json));
  try {
    config_.save();
    log(LogLevel::kInfo, "the program changed its config, and the change is stored");
  } catch (const OutcomeError& error) {
    warn({"tap.config_changed", "", Severity::kWarning,
          fmt::format("the program changed its config, perhaps to rotate a token, and the change could not be stored: {}", error.what()),
          "a running connector tries again before the next run; a restart before then loses the change"});
  }
}

void Program::record(TapRecord record) {
  output_.bytes += (record.payload ? record.payload->size() : 0) + record.topic.size() + (record.key ? record.key->size() : 0);
  for (const auto& [name, value] : record.headers) output_.bytes += value.size();
  output_.records.push_back(std::move(record));
  if (active()) invocation_->note_progress();
}

void Program::row(const Feed& feed, JsonValue data, TapRecord record, std::string_view version) {
  invocation_->note_progress();
  ++rows_read_;
  record.key = record_key(feed.name(), feed.key, data, *this);
  if (takes_census(feed)) census_.add(feed, record.key);
  if (changes_) return changes_->row(feed, data, std::move(record), version);
  if (std::ranges::any_of(feed.excluded, [&](const std::string& field) { return data[field].exists(); })) {
    ObjectText kept(data);
    for (const std::string& field : feed.excluded) kept.erase(field);
    record.payload = as_payload(kept.text());
  }
  record.topic = feed.topic;
  if (!feed.table_schema.empty()) record.headers.emplace_back(cdc::kTableSchemaHeader, feed.table_schema);
  this->record(std::move(record));
}

void Program::activated(const Feed& feed, std::string_view version) {
  if (changes_ && version.empty() && feed.extent == Extent::kPerhapsAll) return;
  versioned_.insert(feed.id);
  if (changes_ && !version.empty()) changes_->activated(feed, version);
}

// A reload deletes the vanished rows of a stream that is certainly whole.
bool Program::takes_census(const Feed& feed) const {
  const bool may_keep_vanished_rows = feed.extent == Extent::kPerhapsAll || (feed.extent == Extent::kAll && !changes_);
  return may_keep_vanished_rows && (feed.from_start || feed.seems_whole) && !settings_.ignore_deletes;
}

void Program::completed(const Feed& feed) {
  if (invocation_->left_output_open()) return;
  completed_.insert(feed.id);
  if (changes_) changes_->completed(feed);
  if (!takes_census(feed)) return;
  const bool repeats_rows = changes_ && feed.key.empty() && census_.has_rows(feed) && changes_->had_events(feed.id);
  const bool is_handled = versioned_.contains(feed.id) || (changes_ && changes_->is_replaced(feed.id));
  if ((census_.finish(feed) || repeats_rows) && !is_handled) warn_of_vanished_rows(feed);
  state_changed();
}

void Program::warn_of_vanished_rows(const Feed& feed) {
  Condition warning{"tap.deletes_not_copied", feed.id, Severity::kWarning,
                    fmt::format("the last run lacked rows of {} that the run before had; they stay in the sinks", feed.id),
                    R"(set records = "changes" and the sink's mode = "cdc" to delete such rows, or ignore_deletes = true to keep them)"};
  if (changes_) {
    warning.text = fmt::format(
        "{} keeps rows that the origin may have deleted, because the tap may read only the rows of changed parents or after a bookmark",
        feed.id);
    warning.hint = "set its entry in sync_modes to FULL_TABLE if each run reads all its rows, or ignore_deletes = true to keep them";
  }
  warn_of_records(std::move(warning));
}

void Program::state_changed() {
  if (active()) invocation_->note_progress();
  output_.state_changed = true;
}

void Program::log(LogLevel level, std::string_view text) {
  if (context_.log_enabled(level)) context_.log(level, mask_.apply(text, kLoggedBytesMax));
}

void Program::warn(Condition warning) {
  if (warnings_.size() >= kWarningsMax || !warnings_.emplace(warning.code, warning.subject).second) return;
  warning.text = mask_.apply(warning.text, kFailureBytesMax);
  context_.log(LogLevel::kWarn, warning.text);
  if (warnings_.size() > kShownWarningsMax) {
    warning = {"tap.more_warnings", "", Severity::kWarning, "there are more warnings than the status can show", "see the daemon's log"};
  }
  context_.set_condition(warning);
}

void Program::warn_of_records(Condition warning) {
  if (warnings_.contains({warning.code, warning.subject})) return;
  warning.text = mask_.apply(warning.text, kRecordWarningBytesMax);
  // One more than can be shown keeps tap.more_warnings too.
  if (record_warnings_.size() <= kShownWarningsMax) {
    record_warnings_.push_back(warning);
    output_.state_changed = true;
  }
  warning.hint += "; then run the connector's action clear_warnings";
  warn(std::move(warning));
}

void Program::write_state_members(JsonWriter& json) const {
  json.key("warnings").begin_array();
  for (const Condition& warning : record_warnings_)
    json.begin_array().string(warning.code).string(warning.subject).string(warning.text).string(warning.hint).end_array();
  json.end_array();
  census_.write_state(json.key("census"));
  if (changes_) {
    changes_->write_state(json.key("changes"));
  } else {
    json.key("changes").null();
  }
}

void Program::restore(JsonValue state) {
  if (!settings_.ignore_deletes) census_.restore(state["census"]);
  if (changes_) changes_->restore(state["changes"]);
  for (const JsonValue warning : state["warnings"]) {
    const std::vector<std::string> texts = strings_of(warning);
    if (texts.size() != 4) throw_foreign_state();
    if (settings_.ignore_deletes && texts[0] == "tap.deletes_not_copied") continue;
    warn_of_records({texts[0], texts[1], Severity::kWarning, texts[2], texts[3]});
  }
}

std::size_t Program::clear_record_warnings() {
  const std::vector<Condition> cleared = std::exchange(record_warnings_, {});
  for (const Condition& warning : cleared) clear_warning(warning.code, warning.subject);
  return cleared.size();
}

void Program::clear_warning(const std::string& code, const std::string& subject) {
  if (warnings_.erase({code, subject}) == 0) return;
  context_.clear_condition(code, subject);
  std::erase_if(record_warnings_, [&](const Condition& warning) { return warning.code == code && warning.subject == subject; });
}

}  // namespace sluice::taps
