// SPDX-License-Identifier: Apache-2.0
#include <sluice/name_template.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>

#include <sluice/outcome.hpp>

namespace sluice {
namespace {

std::string_view template_field(JsonValue value, std::string_view path) {
  for (auto dot = path.find('.'); dot != std::string_view::npos; dot = path.find('.')) {
    value = value[path.substr(0, dot)];
    path.remove_prefix(dot + 1);
  }
  return value[path].text();
}

std::string_view template_header(const Record& record, std::string_view name) {
  std::string_view last;
  for (const Header& header : record.headers()) {
    if (header.name() == name) last = header.value();
  }
  return last;
}

void append_template_time(const Record& record, const std::string& format, std::string& out) {
  const std::chrono::microseconds time(record.origin_timestamp_us() != 0 ? record.origin_timestamp_us() : record.timestamp_us());
  const std::time_t seconds = std::chrono::floor<std::chrono::seconds>(time).count();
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

}  // namespace

NameTemplate::NameTemplate(const std::string& pointer, std::string_view pattern) {
  while (!pattern.empty()) {
    const bool escaped = pattern.starts_with("{{") || pattern.starts_with("}}");
    if (escaped || (pattern[0] != '{' && pattern[0] != '}')) {
      if (parts_.empty() || parts_.back().kind != Kind::kLiteral) parts_.push_back({Kind::kLiteral, ""});
      parts_.back().text += pattern[0];
      pattern.remove_prefix(escaped ? 2 : 1);
      continue;
    }
    const std::size_t end = pattern.find_first_of("{}", 1);
    if (pattern[0] == '}' || end == std::string_view::npos || pattern[end] == '{') {
      throw ConfigError(pointer, "the template has an unmatched brace", "write {{ or }} for a literal brace");
    }
    parts_.push_back(parse_placeholder(pointer, std::string(pattern.substr(1, end - 1))));
    if (parts_.back().kind == Kind::kField && !document_) document_ = std::make_unique<JsonDocument>();
    pattern.remove_prefix(end + 1);
  }
}

NameTemplate::Part NameTemplate::parse_placeholder(const std::string& pointer, const std::string& name) {
  if (name == "stream") return {Kind::kStream, name};
  if (name == "topic") return {Kind::kTopic, name};
  if (name == "partition") return {Kind::kPartition, name};
  if (name == "key") return {Kind::kKey, name};
  if (name == "date") return {Kind::kTime, name, "%Y-%m-%d"};
  if (name == "year") return {Kind::kTime, name, "%Y"};
  if (name == "month") return {Kind::kTime, name, "%m"};
  if (name == "day") return {Kind::kTime, name, "%d"};
  const std::string argument = name.substr(name.find('.') + 1);
  if (name.starts_with("header.") && !argument.empty()) return {Kind::kHeader, name, argument};
  if (name.starts_with("field.") && !argument.empty()) return {Kind::kField, name, argument};
  throw ConfigError(pointer, "{" + name + "} is not a placeholder",
                    "use {stream}, {topic}, {partition}, {key}, {header.NAME}, {field.PATH}, {date}, {year}, {month} or {day}");
}

void NameTemplate::render(const Batch& batch, const Record& record, std::string& out, std::string_view forbidden) {
  const sluice_origin* origin = record.abi().origin;  // set for a redriven dead letter
  const JsonValue payload = document_ && !record.is_tombstone() ? document_->parse(record.payload_or_empty()) : JsonValue();
  out.clear();
  for (const Part& part : parts_) {
    switch (part.kind) {
      case Kind::kLiteral:
        out += part.text;
        break;
      case Kind::kStream:
        out += origin != nullptr ? view(origin->stream) : batch.stream();
        break;
      case Kind::kTopic:
        out += origin != nullptr ? view(origin->topic) : batch.topic();
        break;
      case Kind::kPartition:
        out += std::to_string(origin != nullptr ? origin->partition : batch.partition());
        break;
      case Kind::kTime:
        append_template_time(record, part.argument, out);
        break;
      case Kind::kKey:
        out += checked_template_value(part.text, record.key_or_empty(), forbidden);
        break;
      case Kind::kHeader:
        out += checked_template_value(part.text, template_header(record, part.argument), forbidden);
        break;
      case Kind::kField:
        out += checked_template_value(part.text, template_field(payload, part.argument), forbidden);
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

std::string NameTemplate::example() const {
  std::string name;
  for (const Part& part : parts_) name += part.kind == Kind::kLiteral ? part.text : "x";
  return name;
}

}  // namespace sluice
