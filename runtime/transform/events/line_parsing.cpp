// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/events/line_parsing.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/transform/events/log_line.hpp"
#include "runtime/transform/instant.hpp"

namespace sluice::transform {
namespace {

bool is_docker_member(std::string_view name) {
  return name == "log" || name == "stream" || name == "time" || name == "attrs";
}

// A syslog daemon writes local times without a year to its files. A time after the arrival shows that the writer has another zone.
std::optional<TimestampUs> time_in_syslog_file(std::string_view text, TimestampUs arrival) {
  static const TimeFormat kFormat("syslog");
  static const LocalTimeRules kRules{.zone = TimeZone::local(), .repeated = LocalTimeRules::Repeated::kEarlier};
  constexpr std::int64_t kSlackSeconds = 60;
  constexpr std::int64_t kLookBackSeconds = std::int64_t{175} * 86'400;  // the nearest year then ends a week after the arrival
  const std::int64_t now = arrival.value() / 1'000'000;
  const auto time = kFormat.try_read(text, kRules, now - kLookBackSeconds).value_or(std::nullopt);
  if (!time || time->seconds <= 0 || time->seconds > now + kSlackSeconds) return std::nullopt;
  return TimestampUs(time->seconds * 1'000'000 + time->nanoseconds / 1000);
}

class LineParsingStep final : public Step {
 public:
  LineParsingStep(StepPtr parser, std::string_view type, bool reads_message, Path target, StepEvents& events)
      : parser_(std::move(parser)),
        target_(std::move(target)),
        events_(events),
        reads_message_(reads_message),
        is_json_(type == "parse_json"),
        is_syslog_(type == "parse_syslog"),
        is_container_(type == "parse_container_log") {}

  Result<void> apply(Event& event, Arena& arena, Events& out) override {
    const Value* const message = reads_message_ || event.holds_line ? event.value.find(kMessageField) : nullptr;
    const bool is_whole = !reads_message_ && message == nullptr;
    // parse_json leaves an object as it is, which may be a row of a data file.
    const bool has_line = is_whole ? !is_json_ || !event.value.is(Kind::kObject) : message != nullptr && !message->is(Kind::kNull);
    if (!has_line || event.tombstone || !events_.rule().of_topic(event.source_topic).extends_parsed())
      return parser_->apply(event, arena, out);

    const bool keeps_event = !is_whole || (is_container_ && event.completed);
    const Value before = event.value;
    const bool merges = is_whole ? is_container_ : target_.is_payload();
    if (!is_whole && merges) {
      event.value = Value::object();
      event.value.append(arena, kMessageField, *message);
    }
    SLUICE_CHECK(parser_->apply(event, arena, out));
    Event& result = out.back();
    if (!result.value.is(Kind::kObject)) return {};
    set_time(result, arena);
    if (merges) keep_rest(before, is_whole, result, arena);
    // These formats wrap a line, which the next parser reads.
    result.holds_line = result.holds_line || (target_.is_payload() && (is_syslog_ || is_container_));
    if (keeps_event) {
      events_.update_time(result, arena);
    } else {
      events_.complete_parsed(result, arena);
    }
    return {};
  }

 private:
  void set_time(Event& event, Arena& arena) const {
    const Value* const parsed = target_.peek(event, arena);
    if (parsed == nullptr) return;
    std::optional<TimestampUs> time = time_of_line(*parsed);
    if (const Value* const text = !time && is_syslog_ ? parsed->find("time") : nullptr;
        text != nullptr && event.source->headers.find(kFilePathHeader)) {
      time = time_in_syslog_file(text->text(), event.read_at);
    }
    if (!time) return;
    event.set_time(*time, arena);
    // The parser declares a column for this time, and further digits would not fit it.
    if (Value* const text = is_container_ || is_syslog_ ? parsed->find("time") : nullptr; text != nullptr && text->is(Kind::kString))
      *text = Value::string(arena.copy(events_.rule().of_topic(event.source_topic).shorten_time(std::string(text->text()))));
  }

  static void keep_rest(const Value& before, bool was_docker_line, Event& event, Arena& arena) {
    for (const Field& field : before.fields()) {
      if (was_docker_line ? is_docker_member(field.name) : field.name == kMessageField) continue;
      const bool is_added_time = !event.added_time.empty() && field.value.text() == event.added_time;
      if (!is_added_time || find_in_any_case(event.value, field.name) == nullptr) add_beside(event.value, field, arena);
    }
  }

  StepPtr parser_;
  Path target_;
  StepEvents& events_;
  bool reads_message_;
  bool is_json_;
  bool is_syslog_;
  bool is_container_;
};

}  // namespace

StepPtr adapt_line_parser(StepPtr step, Options& options, StepEvents& events) {
  const std::string_view type = options.text("type");
  if (!type.starts_with("parse_") || !options.ok()) return step;
  const std::string_view field = options.text("field");
  const bool reads_message = field == kMessageField || field == ".message";
  if (field != "." && !reads_message) return step;
  Options unwatched(Value::object(), "");  // the parser reports its own paths
  Path target(options.text("target", field), unwatched, "target");
  if (!target.in_payload()) return step;
  return std::make_unique<LineParsingStep>(std::move(step), type, reads_message, std::move(target), events);
}

}  // namespace sluice::transform
