// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/program.hpp"

#include <utility>

#include <fmt/format.h>

namespace sluice::taps {
namespace {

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
    : settings_(settings), protocol_(protocol), context_(context), config_(settings.config_json()) {
  JsonDocument document;
  mask_.add_config(document.parse(config_));
  for (const auto& [name, secret] : settings.secrets) mask_.add(secret.reveal());
  ObjectText variables;
  for (const auto& [name, value] : settings.env) variables.set(name, json_string(value));
  mask_.add_config(document.parse(variables.text()));
}

void Program::start_discovery() {
  if (auto call = protocol_.begin_discovery()) start(*std::move(call), /*is_discovery=*/true);
}

void Program::start_run() {
  start(protocol_.begin_run(), /*is_discovery=*/false);
}

void Program::discover() {
  start_discovery();
  while (active()) advance(time_after_ns(context_.monotonic_ns(), settings_.idle_timeout));
}

void Program::start(Call call, bool is_discovery) {
  ProcessSpec spec{.arguments = settings_.command, .files = std::move(call.files), .env = settings_.env, .directory = settings_.directory};
  spec.arguments.insert(spec.arguments.end(), call.arguments.begin(), call.arguments.end());
  spec.files.insert(spec.files.begin(), {"--config", config_});
  for (ProcessSpec::File& file : spec.files) file.content = as_written(std::move(file.content));
  given_config_ = config_;
  collects_document_ = is_discovery && protocol_.catalog_is_document();
  document_.clear();
  invocation_ = std::make_unique<Invocation>(spec, settings_, mask_, context_);
}

bool Program::advance(std::uint64_t deadline_ns) {
  try {
    const std::optional<std::string_view> line = invocation_->next_line(deadline_ns);
    if (line) read_line(*line);
    if (invocation_->ended()) finish();
    return line.has_value();
  } catch (const CancelledError&) {
    throw;
  } catch (const OutcomeError& error) {
    fail(error.outcome());
  }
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
  adopt_rewritten_config();
  (void)invocation_->error_tail();  // logs the rest
  invocation_.reset();
}

void Program::fail(Outcome outcome) {
  adopt_rewritten_config();
  outcome.text = mask_.apply(outcome.text, kFailureBytesMax);
  if (const std::string tail = invocation_->error_tail(); !tail.empty()) outcome.text += "; its standard error ends with: " + tail;
  invocation_.reset();
  throw OutcomeError(std::move(outcome));
}

// Programs store a rotated OAuth token in their config file.
void Program::adopt_rewritten_config() {
  const std::string content = invocation_->process().read_file(0);
  if (content == given_config_) return;
  try {
    Message rewritten;
    rewritten.parse(content);
    if (std::string json = to_json(rewritten.root()); json != given_config_) replace_config(std::move(json));
  } catch (const RecordError&) {
    log(LogLevel::kWarn, "the program left invalid JSON in its config file; the next run gets the previous config");
  }
}

void Program::replace_config(std::string json) {
  if (json == config_) return;
  config_ = std::move(json);
  JsonDocument document;
  mask_.add_config(document.parse(config_));
  warn({"tap.config_changed", "", Severity::kWarning,
        "the program changed its config, perhaps to rotate a token; the change lasts only until the connector restarts",
        "use credentials that do not rotate, or a wrapper script that keeps the config in a file of its own"});
}

void Program::record(TapRecord record) {
  invocation_->note_progress();
  output_.bytes += record.payload.size() + record.topic.size() + (record.key ? record.key->size() : 0);
  for (const auto& [name, value] : record.headers) output_.bytes += value.size();
  output_.records.push_back(std::move(record));
}

void Program::state_changed() {
  invocation_->note_progress();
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

std::string Program::record_warnings() const {
  std::vector<std::string> rows;
  rows.reserve(record_warnings_.size());
  for (const Condition& warning : record_warnings_)
    rows.push_back(json_strings({warning.code, warning.subject, warning.text, warning.hint}));
  return json_array(rows);
}

void Program::restore_record_warnings(JsonValue stored) {
  for (const JsonValue row : stored) {
    const std::vector<std::string> texts = strings_of(row);
    if (texts.size() != 4) throw_foreign_state();
    warn_of_records({texts[0], texts[1], Severity::kWarning, texts[2], texts[3]});
  }
}

std::size_t Program::clear_record_warnings() {
  for (const Condition& warning : record_warnings_) clear_warning(warning.code, warning.subject);
  return std::exchange(record_warnings_, {}).size();
}

void Program::clear_warning(const std::string& code, const std::string& subject) {
  if (warnings_.erase({code, subject}) > 0) context_.clear_condition(code, subject);
}

}  // namespace sluice::taps
