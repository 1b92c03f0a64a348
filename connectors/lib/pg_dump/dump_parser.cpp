// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/dump_parser.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace sluice::pg_dump {
namespace {

// pg_dump sorts every entry of its post-data section after the first one of these types.
constexpr auto kPostDataTypes = std::to_array<std::string_view>({"CONSTRAINT", "CHECK CONSTRAINT", "INDEX", "INDEX ATTACH", "STATISTICS",
                                                                 "RULE", "TRIGGER", "FK CONSTRAINT", "POLICY", "ROW SECURITY",
                                                                 "PUBLICATION", "DEFAULT ACL", "EVENT TRIGGER", "MATERIALIZED VIEW DATA"});

// A line of the dump, with any line breaks that are inside quotes.
struct DumpLine {
  std::string_view text;
  std::string unquoted;  // the text outside quotes
};

bool continues_word(char c) {
  return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '_' || static_cast<unsigned char>(c) >= 0x80;
}

// The quote that starts at `at`, or an empty text. A doubled quote reads as two adjacent quoted parts, and the server doubles each
// quote even in an escape string.
std::string_view opening_quote(std::string_view text, std::size_t at) {
  if (text[at] == '\'' || text[at] == '"') return text.substr(at, 1);
  if (text[at] != '$' || (at > 0 && (continues_word(text[at - 1]) || text[at - 1] == '$'))) return {};
  std::size_t end = at + 1;
  while (end < text.size() && continues_word(text[end])) ++end;
  return end < text.size() && text[end] == '$' ? text.substr(at, end + 1 - at) : std::string_view();
}

// A comment, or a command for psql.
bool is_remark(std::string_view line) {
  return line.starts_with("--") || line.starts_with('\\');
}

DumpLine take_dump_line(std::string_view& rest) {
  DumpLine line;
  std::size_t at = is_remark(rest) ? std::min(rest.find('\n'), rest.size()) : 0;
  while (at < rest.size() && rest[at] != '\n') {
    const std::string_view quote = opening_quote(rest, at);
    if (quote.empty()) {
      line.unquoted += rest[at++];
      continue;
    }
    const std::size_t end = rest.find(quote, at + quote.size());
    at = end == std::string_view::npos ? rest.size() : end + quote.size();
  }
  line.text = rest.substr(0, at);
  rest.remove_prefix(std::min(at + 1, rest.size()));
  return line;
}

std::optional<Entry> parse_entry_header(std::string_view line) {
  constexpr std::string_view kName = "Name: ";
  constexpr std::string_view kType = "; Type: ";
  constexpr std::string_view kSchema = "; Schema: ";
  if (!line.starts_with("-- Name: ") && !line.starts_with("-- Data for Name: ")) return std::nullopt;
  line = line.substr(0, line.rfind("; Owner: "));
  line.remove_prefix(line.find(kName) + kName.size());
  const std::size_t type = line.rfind(kType);
  const std::size_t schema = line.find(kSchema, type);
  if (schema == std::string_view::npos) return Entry{.type = "UNKNOWN", .name = std::string(line)};
  return Entry{.type = std::string(line.substr(type + kType.size(), schema - type - kType.size())),
               .schema = std::string(line.substr(schema + kSchema.size())),
               .name = std::string(line.substr(0, type))};
}

}  // namespace

std::vector<Entry> parse_dump(std::string_view dump) {
  std::vector<Entry> entries;
  std::string access_method;  // a statement, unless the method is the default
  while (!dump.empty()) {
    const DumpLine line = take_dump_line(dump);
    if (std::optional<Entry> entry = parse_entry_header(line.text)) {
      entry->is_post_data = (!entries.empty() && entries.back().is_post_data) || std::ranges::count(kPostDataTypes, entry->type) > 0;
      if (entry->type == "TABLE" || entry->type == "MATERIALIZED VIEW") entry->sql = access_method;
      entries.push_back(*std::move(entry));
    } else if (line.text.starts_with("SET default_table_access_method = ")) {
      access_method = line.text.ends_with("= heap;") ? "" : "SET LOCAL" + std::string(line.text.substr(3));
    } else if (entries.empty() || line.text.empty() || is_remark(line.text) || line.text.starts_with("SET default_")) {
      continue;
    } else if (line.unquoted.starts_with("ALTER ") && line.unquoted.find(" OWNER TO ") != std::string::npos) {
      entries.back().owner_sql = line.text;
    } else {
      entries.back().sql.append(entries.back().sql.empty() ? "" : "\n").append(line.text);
    }
  }
  return entries;
}

}  // namespace sluice::pg_dump
