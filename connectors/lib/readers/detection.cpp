// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/detection.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "connectors/lib/readers/container_line.hpp"

namespace sluice::readers {
namespace {

using std::string_view_literals::operator""sv;

constexpr std::size_t kTextSampleBytes = 4096;
constexpr std::string_view kJsonBlanks = " \t\r\n";

struct Signature {
  std::string_view name;
  std::string_view bytes;
  std::size_t offset = 0;
};

constexpr auto kSignatures = std::to_array<Signature>({
    {"an Avro container", kAvroMagic},
    {"Parquet", "PAR1\x15"},
    {"Arrow", "ARROW1\0"sv},
    {"a Hadoop sequence file", "SEQ\x06"},
    {"a SQLite database", "SQLite format 3\0"sv},
    {"a PNG image", "\x89PNG"},
    {"a JPEG image", "\xFF\xD8\xFF"},
    {"a GIF image", "GIF87a"},
    {"a GIF image", "GIF89a"},
    {"PDF", "%PDF-"},
    {"an executable", "\177ELF"},
    {"a systemd journal", "LPKSHHRH"},
    {"an Office document", "\xD0\xCF\x11\xE0"},
    {"a 7z archive", "7z\xBC\xAF"},
    {"Snappy data", "\xFF\x06\0\0sNaPpY"sv},
    {"Snappy data", "\x82SNAPPY"},
    {"a tar archive", "ustar\0"sv, 257},
    {"a tar archive", "ustar  \0"sv, 257},
});

// Text has tabs, line ends and terminal controls. Hive and FIX separate fields with 1 to 3, and ASCII's own separators are 28 to 31.
bool is_foreign_to_text(char byte) {
  return byte == 0 || (byte >= 4 && byte <= 6) || (byte >= 16 && byte <= 26) || byte == 127;
}

// A run counts once, so that the NUL bytes after a crash do not make a log binary. In random data, one byte in 16 starts a run.
std::size_t count_foreign_runs(std::string_view text) {
  std::size_t runs = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (is_foreign_to_text(text[i]) && (i == 0 || !is_foreign_to_text(text[i - 1]))) ++runs;
  }
  return runs;
}

[[noreturn]] void refuse_binary(std::string_view name) {
  throw ReadError(ReadError::Cause::kBinary, fmt::format("the content is {}, not text", name));
}

void require_text(std::string_view head, std::string_view text) {
  for (const Signature& signature : kSignatures) {
    if (head.size() > signature.offset && head.substr(signature.offset).starts_with(signature.bytes)) refuse_binary(signature.name);
  }
  text = text.substr(0, kTextSampleBytes);
  const std::size_t runs = count_foreign_runs(text);
  if (runs > 0 && head.starts_with("ORC") && head.size() > 3 && (head[3] < ' ' || head[3] > '~')) refuse_binary("ORC");
  const auto filled = text.size() - static_cast<std::size_t>(std::ranges::count(text, '\0'));
  if (runs >= 4 && runs * 50 > filled) refuse_binary("binary");
}

// Returns the brackets that are open at the end of the line, or nothing if the line is not the start of a JSON value.
std::string open_json_brackets(std::string_view line) {
  std::string open;
  bool quoted = false;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (quoted && c == '\\') ++i;
    if (c == '"') quoted = !quoted;
    if (quoted || c == '"') continue;
    if (c == '{' || c == '[') {
      open += c;
    } else if (c == '}' || c == ']') {
      if (open.size() <= 1) return {};
      open.pop_back();
    } else if (open.empty() || " \t,:0123456789+-.Eaeflnrstu"sv.find(c) == std::string_view::npos) {
      return {};
    }
  }
  return quoted ? std::string() : open;
}

// A torn first line of JSON Lines is open too, but the next line does not continue it.
bool continues_json(char bracket, char last, char next) {
  std::string_view allowed = ",]}";
  if (last == '[' || (last == ',' && bracket == '[')) allowed = "{[]\"-0123456789tfn";
  if (last == '{' || (last == ',' && bracket == '{')) allowed = "\"}";
  if (last == ':') allowed = "[\"";
  return allowed.find(next) != std::string_view::npos;
}

Kind detect_text_kind(std::string_view text, bool complete) {
  if (parse_container_line(text.substr(0, text.find('\n')))) return Kind::kContainer;
  text.remove_prefix(std::min(text.find_first_not_of(kJsonBlanks), text.size()));
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  const std::string open = open_json_brackets(line);
  if (open.empty()) return Kind::kLines;
  const std::size_t next = text.find_first_not_of(kJsonBlanks, line.size());
  if (next == std::string_view::npos) return complete ? Kind::kLines : Kind::kUnknown;
  return continues_json(open.back(), line[line.find_last_not_of(kJsonBlanks)], text[next]) ? Kind::kJson : Kind::kLines;
}

// Content cannot tell a table from a log with commas, or a JSON array on one line from a line of JSON Lines. The name can.
Kind kind_by_extension(std::string_view extension, std::string_view text) {
  const auto skip_blanks = [](std::string_view rest) { return rest.substr(std::min(rest.find_first_not_of(kJsonBlanks), rest.size())); };
  text = skip_blanks(text);
  if (is_csv_extension(extension) && !text.starts_with("{\"")) return Kind::kCsv;
  if (extension != ".json" || !text.starts_with('[')) return Kind::kLines;
  text = skip_blanks(text.substr(1));
  return text.starts_with('{') || text.starts_with(']') ? Kind::kJson : Kind::kLines;
}

}  // namespace

bool is_json_object(std::string_view head, std::string_view encoding) {
  const std::string text = decode_text(head.substr(0, kTextSampleBytes), encoding);
  const std::size_t start = text.find_first_not_of(kJsonBlanks);
  return start != std::string::npos && text[start] == '{';
}

Kind detect_kind(const Sample& sample, Kind configured) {
  const std::string_view head = sample.head.substr(0, kDetectionWindowBytes);
  if (configured == Kind::kUnknown && head.starts_with(kAvroMagic)) return Kind::kAvro;
  const bool complete = sample.complete || head.size() == kDetectionWindowBytes;
  if (!complete && !sample.idle && head.size() < kTextSampleBytes) return Kind::kUnknown;
  const std::string text = decode_text(head, sample.encoding);
  const bool has_line = text.find_first_of("\r\n") != std::string::npos;
  // A few bytes of UTF-16 without a byte order mark are not recognised yet.
  if (complete || has_line || head.size() > 10) require_text(head, text);
  if (configured == Kind::kJson && head.size() > 10) return configured;
  if (!complete && !has_line && !sample.overlong) return Kind::kUnknown;
  if (configured != Kind::kUnknown) return configured;
  if (sample.has_list && is_json_object(head, sample.encoding)) return Kind::kJson;
  const Kind kind = detect_text_kind(text, complete);
  return kind == Kind::kLines ? kind_by_extension(sample.extension, text) : kind;
}

}  // namespace sluice::readers
