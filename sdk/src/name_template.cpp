// SPDX-License-Identifier: Apache-2.0
#include <sluice/name_template.hpp>

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>

#include <sluice/edit_distance.hpp>
#include <sluice/outcome.hpp>

namespace sluice {
namespace {

std::string_view template_field(JsonValue value, std::string_view path) {
  // A member whose own name has dots is the last resort, so that nested members keep their meaning.
  const std::size_t dot = path.find('.');
  const std::string_view nested = dot == std::string_view::npos ? "" : template_field(value[path.substr(0, dot)], path.substr(dot + 1));
  return nested.empty() ? value[path].text() : nested;
}

bool is_misspelt_placeholder(const std::string& name) {
  if (name.starts_with("fields.") || name.starts_with("headers.")) return true;
  return std::ranges::any_of(std::array{"stream", "topic", "kafka_topic", "plain_name", "partition"},
                             [&](const char* known) { return edit_distance(name, known) == 1; });
}

std::string_view template_header(const Record& record, std::string_view name) {
  std::string_view last;
  for (const Header& header : record.headers()) {
    if (header.name() == name) last = header.value();
  }
  return last;
}

void append_template_time(std::time_t seconds, const std::string& format, std::string& out) {
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  std::array<char, 32> text{};
  out.append(text.data(), std::strftime(text.data(), text.size(), format.c_str(), &utc));
}

std::string_view checked_template_value(const std::string& placeholder, std::string_view value, std::string_view forbidden) {
  if (value.empty()) throw RecordError("record.invalid_name", "the record has no value for {" + placeholder + "}");
  const std::size_t at = value.find_first_of(forbidden);
  if (at == std::string_view::npos) return value;
  const auto byte = static_cast<unsigned char>(value[at]);
  const std::string shown = byte >= ' ' && byte <= '~' ? std::string{'\'', value[at], '\''} : "byte " + std::to_string(byte);
  throw RecordError("record.invalid_name", "the value of {" + placeholder + "} contains " + shown + ", which is not allowed in this name");
}

std::string_view routed_kafka_topic(const Record* record) {
  if (record == nullptr || record->headers().empty()) return {};
  return record->headers().back().name() == kKafkaTopicHeader ? record->headers().back().value() : std::string_view();
}

}  // namespace

std::string kafka_name(std::string_view stream, std::string_view topic) {
  return stream == "kafka" ? std::string(topic) : std::string(stream).append(".").append(topic);
}

std::string plain_name(std::string_view schema, std::string_view table) {
  constexpr std::string_view kDefaultSchema = "public.";
  std::string name = schema.empty() ? std::string(table) : std::string(schema).append(".").append(table);
  if (name.starts_with(kDefaultSchema) && name != kDefaultSchema) name.erase(0, kDefaultSchema.size());
  // Other scripts keep their letters, or all their names of one length would be equal.
  std::ranges::replace_if(name, [](unsigned char c) { return c < 0x80 && std::isalnum(c) == 0; }, '_');
  return !name.empty() && name[0] >= '0' && name[0] <= '9' ? "t_" + name : name;
}

std::string kafka_topic_of(const Batch& batch, const Record& record) {
  const std::string_view routed = routed_kafka_topic(&record);
  const Batch::Location from = batch.origin_of(record);
  return routed.empty() ? kafka_name(from.stream, from.topic) : std::string(routed);
}

NameTemplate::NameTemplate(const std::string& pointer, std::string_view pattern, const Dialect& dialect) : escape_(dialect.escape) {
  const bool doubled = dialect.doubled_braces && !dialect.literal_braces;
  while (!pattern.empty()) {
    const bool escaped = doubled && (pattern.starts_with("{{") || pattern.starts_with("}}"));
    if (escaped || (pattern[0] != '{' && (pattern[0] != '}' || !doubled))) {
      append_literal(pattern[0]);
      pattern.remove_prefix(escaped ? 2 : 1);
      continue;
    }
    const std::size_t end = pattern.find_first_of("{}", 1);
    const bool closed = pattern[0] == '{' && end != std::string_view::npos && pattern[end] == '}';
    const std::string name(closed ? pattern.substr(1, end - 1) : "");
    const std::optional<Part> part = parse_placeholder(name, dialect);
    if (part) {
      parts_.push_back(*part);
      if (part->kind == Kind::kField && !document_) document_ = std::make_unique<JsonDocument>();
      pattern.remove_prefix(end + 1);
    } else if (dialect.literal_braces && !is_misspelt_placeholder(name)) {
      append_literal(pattern[0]);
      pattern.remove_prefix(1);
    } else if (closed) {
      std::string hint = "use " + std::string(dialect.placeholders);
      if (name.find('.') == std::string::npos && parse_placeholder("field." + name, dialect))
        hint.append("; to route by a record's field, write {field.").append(name) += '}';
      throw ConfigError(pointer, "unknown placeholder {" + name + "}", hint);
    } else {
      throw ConfigError(pointer, pattern[0] == '}' ? "the template has an unmatched brace" : "a placeholder has no closing brace",
                        doubled ? "write {{ or }} for a literal brace" : "");
    }
  }
}

void NameTemplate::refuse(const std::string& pointer, std::string_view value) {
  for (const Part& part : NameTemplate(pointer, value, {.literal_braces = true}).parts_) {
    if (part.kind == Kind::kLiteral) continue;
    throw ConfigError(pointer, "this setting is not a template, so {" + part.text + "} would not be replaced", "write a fixed name");
  }
}

void NameTemplate::append_literal(char c) {
  if (parts_.empty() || parts_.back().kind != Kind::kLiteral) parts_.push_back({Kind::kLiteral, ""});
  parts_.back().text += c;
}

std::optional<NameTemplate::Part> NameTemplate::parse_placeholder(const std::string& name, const Dialect& dialect) {
  const auto accepts = [&](const std::string& listed) { return dialect.placeholders.find('{' + listed + '}') != std::string_view::npos; };
  const std::string argument = name.substr(name.find('.') + 1);
  if (name.starts_with("header.") && !argument.empty() && accepts("header.NAME")) return Part{Kind::kHeader, name, argument};
  if (name.starts_with("field.") && !argument.empty() && accepts("field.PATH")) return Part{Kind::kField, name, argument};
  if (name == "kafka_topic" && accepts("topic")) return Part{Kind::kKafkaTopic, name};
  if (name == "plain_name" && accepts("topic")) return Part{Kind::kPlainName, name};
  const std::string year = dialect.pad_year ? "%04Y" : "%Y";
  for (const Part& part : {Part{Kind::kStream, "stream"},
                           {Kind::kTopic, "topic"},
                           {Kind::kPartition, "partition"},
                           {Kind::kKey, "key"},
                           {Kind::kTime, "date", year + "-%m-%d"},
                           {Kind::kTime, "year", year},
                           {Kind::kTime, "month", "%m"},
                           {Kind::kTime, "day", "%d"},
                           {Kind::kTime, "hour", "%H"},
                           {Kind::kTime, "minute", "%M"}}) {
    if (part.text == name && accepts(name)) return part;
  }
  return std::nullopt;
}

void NameTemplate::render(const Batch& batch, const Record& record, std::string& out, std::string_view forbidden) {
  const auto time = std::chrono::floor<std::chrono::seconds>(std::chrono::microseconds(record.event_time_us()));
  render({batch.origin_of(record), time.count(), &record}, out, forbidden);
}

void NameTemplate::render(const Input& input, std::string& out, std::string_view forbidden) {
  const Record* record = input.record;
  const JsonValue payload = document_ && !record->is_tombstone() ? document_->parse(record->payload_or_empty()) : JsonValue();
  const auto append = [&](std::string_view value) { escape_ != nullptr ? out.append(escape_(value)) : out.append(value); };
  out.clear();
  for (const Part& part : parts_) {
    switch (part.kind) {
      case Kind::kLiteral:
        out += part.text;
        break;
      case Kind::kStream:
        append(input.location.stream);
        break;
      case Kind::kTopic:
        append(input.location.topic);
        break;
      case Kind::kKafkaTopic:
        if (const std::string_view routed = routed_kafka_topic(record); routed.empty()) {
          append(kafka_name(input.location.stream, input.location.topic));
        } else {
          append(checked_template_value(part.text, routed, forbidden));
        }
        break;
      case Kind::kPlainName:
        input.plain_name.empty() ? append(plain_name("", input.location.topic)) : append(input.plain_name);
        break;
      case Kind::kPartition:
        out += std::to_string(input.location.partition);
        break;
      case Kind::kTime:
        append_template_time(input.time, part.argument, out);
        break;
      case Kind::kKey:
        append(checked_template_value(part.text, record->key_or_empty(), forbidden));
        break;
      case Kind::kHeader:
        append(checked_template_value(part.text, template_header(*record, part.argument), forbidden));
        break;
      case Kind::kField:
        append(checked_template_value(part.text, template_field(payload, part.argument), forbidden));
        break;
    }
  }
}

bool NameTemplate::is_constant() const {
  return std::ranges::all_of(parts_, [](const Part& part) { return part.kind == Kind::kLiteral; });
}

bool NameTemplate::uses_content() const {
  return std::ranges::any_of(
      parts_, [](const Part& part) { return part.kind == Kind::kKey || part.kind == Kind::kHeader || part.kind == Kind::kField; });
}

bool NameTemplate::uses_kafka_topic() const {
  return std::ranges::count(parts_, Kind::kKafkaTopic, &Part::kind) > 0;
}

std::string NameTemplate::example() const {
  std::string name;
  for (const Part& part : parts_) name += part.kind == Kind::kLiteral ? part.text : "x";
  return name;
}

}  // namespace sluice
