// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/events/event_rule.hpp"

#include <fmt/format.h>
#include <sluice/abi/record.h>

#include <algorithm>
#include <sluice/time/rfc3339.hpp>
#include <sluice/utf8.hpp>
#include <utility>

#include "codec/value/json.hpp"
#include "runtime/transform/event.hpp"
#include "runtime/transform/events/log_line.hpp"

namespace sluice::transform {
namespace {

constexpr std::string_view kBareValueField = "value";
constexpr std::string_view kBinaryMessageField = "message_base64";
constexpr std::string_view kPayloadBlanks = " \t\r\n";

std::string_view trimmed_payload(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  text.remove_prefix(std::min(text.find_first_not_of(kPayloadBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kPayloadBlanks) + 1);
}

// A log line is never parsed, unless it is in brackets.
bool may_be_bare_value(std::string_view text, bool is_labelled_text) {
  if (text.starts_with('[')) return text.ends_with(']');
  if (is_labelled_text || text.empty()) return false;
  return (text.starts_with('"') && text.ends_with('"')) || text == "true" || text == "false" || text == "null" || is_json_number(text);
}

bool has_builtin_format(const RecordView& record) {
  return record.format == SLUICE_FORMAT_RAW || record.format == SLUICE_FORMAT_JSON || record.format == SLUICE_FORMAT_TEXT;
}

// A source appends its own headers to those of the sender, so the last one counts.
std::optional<Bytes> origin_header(const RecordView& record, std::string_view name) {
  std::optional<Bytes> found;
  for (const HeaderView header : record.headers) {
    if (header.name == name) found = header.value;
  }
  return found;
}

}  // namespace

bool starts_like_object(std::string_view text) {
  if (text.starts_with("{\"")) return true;
  text = trimmed_payload(text);
  if (!text.starts_with('{')) return false;
  text = trimmed_payload(text.substr(1));
  return text.starts_with('"') || text == "}";
}

bool starts_like_array(const RecordView& record) {
  const std::string_view text = as_text(record.payload.value_or(Bytes()));
  const std::size_t start = text.find_first_not_of(" \t\r\n\xEF\xBB\xBF");
  return start != std::string_view::npos && text[start] == '[';
}

bool is_blank_text(const RecordView& record) {
  return record.format == SLUICE_FORMAT_TEXT && record.payload &&
         as_text(*record.payload).find_first_not_of(kPayloadBlanks) == std::string_view::npos;
}

Configured<EventRule> EventRule::read(const Value& setting) {
  if (!setting.is_true() && !setting.is(Kind::kObject))
    return std::unexpected(ConfigError{"/event", R"(write true, false or a table such as { time = "received_at" })"});
  static const Keys kEventKeys{optional_key("time", KeyKind::kString, R"("timestamp")"),
                               ranged_key("time_digits", KeyKind::kInteger, "6", 1, 9),
                               optional_key("origin", KeyKind::kAny),
                               optional_key("topics", KeyKind::kAny),
                               optional_key("extend_objects", KeyKind::kAny),
                               optional_key("extend_parsed", KeyKind::kBool, "false"),
                               optional_key("own_time", KeyKind::kBool, "false"),
                               optional_key("as_text", KeyKind::kBool, "false"),
                               optional_key("skip_blank_lines", KeyKind::kBool, "false"),
                               optional_key("split_arrays", KeyKind::kBool, "false"),
                               optional_key("steps_only", KeyKind::kBool, "false")};
  Options options(setting.is_true() ? Value::object() : setting, "/event");
  options.declare(kEventKeys);
  EventRule rule;
  rule.time_field_ = options.text("time");
  rule.time_digits_ = static_cast<std::size_t>(options.integer("time_digits"));
  rule.read_origin(options);
  const Value objects = options.get("extend_objects");
  rule.extends_objects_ = objects.is_true();
  rule.extends_log_lines_ = objects.text() == "logs";
  if (!objects.is(Kind::kNull) && !objects.is(Kind::kBool) && !rule.extends_log_lines_)
    options.reject("extend_objects", R"(write true, false or "logs")");
  rule.extends_parsed_ = options.flag("extend_parsed");
  rule.takes_own_time_ = options.flag("own_time");
  rule.keeps_text_ = options.flag("as_text");
  rule.skips_blank_lines_ = options.flag("skip_blank_lines");
  rule.splits_arrays_ = options.flag("split_arrays");
  rule.is_for_steps_only_ = options.flag("steps_only");
  const Value topics = options.get("topics");
  if (!topics.is(Kind::kNull) && !topics.is(Kind::kObject)) options.reject("topics", "write a table with a rule for each topic");
  for (const Field& topic : topics.fields()) {
    auto own = read(topic.value);
    if (!own) return own;
    rule.topic_rules_.emplace_back(*std::move(own)).topic_ = topic.name;
  }
  if (const auto finished = options.finish(); !finished) return std::unexpected(finished.error());
  return rule;
}

void EventRule::read_origin(Options& options) {
  constexpr std::string_view kHeaders = "$headers.";
  const Value table = options.get("origin");
  if (!table.is(Kind::kNull) && !table.is(Kind::kObject)) options.reject("origin", R"(write a table such as { sensor = "$key" })");
  for (const auto& [name, value] : table.fields()) {
    const std::string_view path = value.text();
    if (path == "$key") {
      origin_.push_back({.name = std::string(name)});
    } else if (path.starts_with(kHeaders) && path != kHeaders) {
      origin_.push_back({.name = std::string(name), .header = std::string(path.substr(kHeaders.size()))});
    } else if (!path.empty() || !value.is(Kind::kString)) {
      options.reject("origin", fmt::format(R"('{}' must be "$key", "$headers.NAME", or "" to leave the field out)", name));
    }
  }
}

std::unique_ptr<EventRule> EventRule::for_sink(std::string_view setting_json) {
  if (setting_json.empty()) return nullptr;
  Arena arena;
  auto rule = read(parse_json(setting_json, arena).value_or(Value()));
  return rule ? std::make_unique<EventRule>(*std::move(rule)) : nullptr;
}

EventRule& EventRule::of_topic(std::string_view topic) {
  const auto found = std::ranges::find(topic_rules_, topic, &EventRule::topic_);
  return found != topic_rules_.end() ? *found : *this;
}

bool EventRule::splits_arrays_in_any_topic() const {
  return splits_arrays_ || std::ranges::any_of(topic_rules_, &EventRule::splits_arrays);
}

bool EventRule::is_kept_text(const RecordView& record) const {
  return keeps_text_ && (record.format == SLUICE_FORMAT_TEXT || record.format == SLUICE_FORMAT_RAW);
}

bool EventRule::extends_as_log_line(const RecordView& record) const {
  if (!extends_log_lines_ || keeps_text_ || record.format != SLUICE_FORMAT_TEXT) return false;
  const auto path = record.headers.find(kFilePathHeader);
  return !path || is_log_path(as_text(*path));
}

bool EventRule::reads_key() const {
  return std::ranges::any_of(origin_, [](const OriginField& field) { return field.header.empty(); });
}

bool EventRule::writes(std::string_view field) const {
  return field == kMessageField || field == kBareValueField || field == time_field_ ||
         std::ranges::count(origin_, field, &OriginField::name) > 0 ||
         std::ranges::any_of(topic_rules_, [&](const EventRule& rule) { return rule.writes(field); });
}

std::optional<std::string_view> EventRule::origin_header_of(std::string_view field) const {
  const auto found = std::ranges::find(origin_, field, &OriginField::name);
  return found != origin_.end() ? std::optional<std::string_view>(found->header) : std::nullopt;
}

void EventRule::omit(std::string_view field) {
  for (EventRule& rule : topic_rules_) rule.omit(field);
  if (time_field_ == field) time_field_.clear();
  std::erase_if(origin_, [&](const OriginField& origin) { return origin.name == field; });
}

std::optional<Value> EventRule::bare_content(const RecordView& record, Arena& arena) const {
  if (!record.payload || !has_builtin_format(record) || (skips_blank_lines_ && is_blank_text(record))) return std::nullopt;
  const std::string_view text = as_text(*record.payload);
  const bool is_message = is_kept_text(record);
  if (!is_message && starts_like_object(text)) return std::nullopt;
  // A malformed row must become a dead letter, and not add columns to its table.
  for (const HeaderView header : record.headers) {
    if (header.name.ends_with(".csv_error")) return std::nullopt;
  }
  // PostgreSQL's text cannot hold a NUL.
  if (!is_utf8(text) || text.contains('\0')) return Value::bytes(text);
  if (is_message || !may_be_bare_value(trimmed_payload(text), record.format == SLUICE_FORMAT_TEXT)) return Value::string(text);
  return parse_json(text, arena).value_or(Value::string(text));
}

Value EventRule::wrap(const Value& content, Arena& arena) {
  const std::string_view other = content.is(Kind::kBytes) ? kBinaryMessageField : kBareValueField;
  Value object = Value::object();
  object.append(arena, content.is(Kind::kString) ? kMessageField : other, content);
  return object;
}

std::string_view EventRule::print_time(std::int64_t time_us) {
  if (std::exchange(printed_us_, time_us) != time_us) printed_time_ = shorten_time(us_to_rfc3339(time_us));
  return printed_time_;
}

std::string EventRule::shorten_time(std::string time) const {
  const std::size_t dot = time.find('.');
  if (dot == std::string::npos) return time;
  const std::size_t end = std::min(time.find_first_not_of("0123456789", dot + 1), time.size());
  if (const std::size_t kept = dot + 1 + time_digits_; kept < end) time.erase(kept, end - kept);
  return time;
}

std::string_view EventRule::complete(Value& object, bool is_line, const RecordView& record, TimestampUs stored_at, Arena& arena) {
  std::string_view time;
  if (!time_field_.empty() && find_in_any_case(object, time_field_) == nullptr) {
    time = arena.copy(print_time((record.origin_timestamp.value() != 0 ? record.origin_timestamp : stored_at).value()));
    object.append(arena, time_field_, Value::string(time));
  }
  for (const OriginField& field : origin_) {
    auto found = origin_header(record, field.header.empty() ? kSourceKeyHeader : std::string_view(field.header));
    if (!found && field.header.empty()) found = record.key;
    if (found && (is_line || find_in_any_case(object, field.name) == nullptr))
      add_beside(object, {field.name, string_or_bytes(as_text(*found))}, arena);
  }
  return time;
}

std::string_view EventRule::update_time(Value& object, std::string_view added, std::int64_t time_us, Arena& arena) {
  if (added.empty() || print_time(time_us) == added) return added;
  Value* const field = object.find(time_field_);
  if (field == nullptr || field->text() != added) return {};
  *field = Value::string(arena.copy(printed_time_));
  return field->text();
}

// Inserts the fields before the closing brace, without decoding the object.
bool EventRule::render_extended(RecordView& record, bool is_line, TimestampUs stored_at, Arena& arena) {
  const std::string_view text = trimmed_payload(as_text(*record.payload));
  auto outline = outline_of_object(text, arena);
  if (!outline) return false;
  if ((is_line || takes_own_time_) && record.origin_timestamp.value() == 0)
    record.origin_timestamp = time_of_line(*outline).value_or(TimestampUs());
  const std::size_t own = outline->fields().size();
  complete(*outline, is_line, record, stored_at, arena);
  Value added = Value::object();
  for (const Field& field : outline->fields().subspan(own)) added.append(arena, field.name, field.value);
  if (added.fields().empty()) return false;
  const std::string_view head = trimmed_payload(text.substr(0, text.size() - 1));
  if (head == "{") return write_json(added, json_).has_value();
  json_ = head;
  if (!write_json(added, json_)) return false;
  json_[head.size()] = ',';
  return true;
}

RecordView EventRule::apply(const RecordView& record, TimestampUs stored_at, Arena& arena) {
  if (is_for_steps_only_ || !record.payload || !has_builtin_format(record)) return record;
  RecordView out = record;
  out.format = SLUICE_FORMAT_JSON;
  const bool is_object = !is_kept_text(record) && starts_like_object(as_text(*record.payload));
  const bool is_line = is_object && extends_as_log_line(record);
  if (is_object && !is_line && !extends_unmarked(record)) return out;
  json_.clear();
  scratch_.reset();
  if (is_object) {
    if (!render_extended(out, is_line, stored_at, scratch_)) return out;
  } else {
    const std::optional<Value> content = bare_content(record, scratch_);
    if (!content) return record;
    Value event = wrap(*content, scratch_);
    complete(event, /*is_line=*/false, record, stored_at, scratch_);
    if (!write_json(event, json_)) return record;
  }
  out.payload = as_bytes(arena.copy(json_));
  return out;
}

}  // namespace sluice::transform
