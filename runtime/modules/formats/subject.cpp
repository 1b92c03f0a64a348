// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/subject.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

namespace sluice::format {
namespace {

constexpr std::size_t kSubjectHeaderBytesMax = 255;
constexpr std::string_view kSubjectHeaderPrefix = "header.";

// Name templates accept these, so a user may expect them here.
bool is_foreign_placeholder(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>({"stream", "partition", "key", "date", "year", "month", "day", "hour", "minute"});
  return name.starts_with("field.") || std::ranges::count(kNames, name) > 0;
}

// A record's text must not reach another context (":.name:") or another path of the registry.
std::string_view subject_header(const HeadersView& headers, std::string_view name) {
  const std::optional<Bytes> found = headers.find(name);
  if (!found) throw FormatError(fmt::format("the subject needs the header \"{}\", which the record lacks", name));
  const std::string_view text = as_text(*found);
  const auto allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-'; };
  if (text.empty() || text.size() > kSubjectHeaderBytesMax || text.front() == '.' || !std::ranges::all_of(text, allowed)) {
    throw FormatError(fmt::format(
        "the header \"{}\" cannot name a subject; use 1 to 255 letters, digits, '.', '_' and '-', and do not start with '.'", name));
  }
  return text;
}

}  // namespace

SubjectTemplate::SubjectTemplate(std::string_view text, std::string_view record) {
  while (!text.empty()) {
    const std::size_t next = std::min(text.find_first_of("{}", 1), text.size());
    const bool is_braced = text.front() == '{' && next < text.size() && text[next] == '}';
    const std::string_view piece = text.substr(0, is_braced ? next + 1 : next);
    const std::string_view name = is_braced ? piece.substr(1, piece.size() - 2) : std::string_view();
    text.remove_prefix(piece.size());
    if (is_foreign_placeholder(name))
      throw FormatError(fmt::format("a subject cannot contain {}; use {{topic}}, {{record}} or {{header.NAME}}", piece));
    if (name == "record" && record.empty())
      throw FormatError(R"({record} needs Protobuf's "message", or a "schema" file with an Avro name or a JSON Schema title)");
    if (name == "topic") {
      parts_.push_back({.type = Part::Type::kTopic});
    } else if (name.starts_with(kSubjectHeaderPrefix)) {
      parts_.push_back({Part::Type::kHeader, std::string(name.substr(kSubjectHeaderPrefix.size()))});
    } else {
      parts_.push_back({Part::Type::kLiteral, std::string(name == "record" ? record : piece)});
    }
  }
}

bool SubjectTemplate::reads_headers() const {
  return std::ranges::count(parts_, Part::Type::kHeader, &Part::type) > 0;
}

std::string SubjectTemplate::render(const transform::Destination& to) const {
  std::string subject;
  for (const Part& part : parts_) {
    if (part.type == Part::Type::kLiteral) subject += part.text;
    if (part.type == Part::Type::kTopic) subject += to.topic;
    if (part.type == Part::Type::kHeader) subject += subject_header(to.headers, part.text);
  }
  return subject;
}

std::string avro_record_name(std::string_view schema) {
  Arena arena;
  const Value root = from_json(schema, arena);
  const std::string_view name = member(root, "name").text();
  const std::string_view space = member(root, "namespace").text();
  return name.empty() || space.empty() || name.contains('.') ? std::string(name) : fmt::format("{}.{}", space, name);
}

std::string json_schema_title(std::string_view schema) {
  Arena arena;
  return std::string(member(from_json(schema, arena), "title").text());
}

}  // namespace sluice::format
