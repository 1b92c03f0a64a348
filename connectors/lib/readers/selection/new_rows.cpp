// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/selection/new_rows.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include <sluice/os/file_descriptor.hpp>

namespace sluice::readers {
namespace {

constexpr std::size_t kAvroMarkerBytes = 16;

FileDescriptor open_copy(const std::filesystem::path& path, int flags) {
  FileDescriptor file(::open(path.c_str(), flags | O_CLOEXEC, 0600));
  if (!file) throw std::system_error(errno, std::generic_category(), "cannot open " + path.string());
  return file;
}

// There may be thousands of copies, so they share a buffer and keep no descriptor.
SurveyInput input_of_copy(const std::filesystem::path& path, const std::string& shown, std::uint64_t size) {
  const auto read = [path](std::uint64_t offset, std::uint64_t limit) {
    thread_local std::string chunk;
    chunk.resize(std::min<std::uint64_t>(limit, 256 << 10));
    const ssize_t count = ::pread(open_copy(path, O_RDONLY).get(), chunk.data(), chunk.size(), static_cast<off_t>(offset));
    if (count <= 0) throw std::runtime_error("cannot read " + path.string());
    return std::string_view(chunk.data(), static_cast<std::size_t>(count));
  };
  return {.name = std::filesystem::canonical(path), .shown = shown, .size = size, .read = read, .compression = Compression::kNone};
}

// The offset after the first `count` lines, or after the last line end if there are fewer.
std::uint64_t end_of_lines(const SurveyInput& input, const Options& options, std::uint64_t count) {
  LineDecoder decoder(options.lines);
  std::uint64_t end = 0;
  read_content(input, 0, [&](std::string_view chunk) {
    decoder.feed(chunk);
    for (std::optional<DecodedLine> line; count > 0 && (line = decoder.next()); --count) end = line->end_offset;
    return count > 0;
  });
  return end;
}

std::string header_of(const SurveyInput& input, const KnownFile& known, const Options& options) {
  if (known.format == FileFormat::kCsv) return content_at(input, 0, end_of_lines(input, options, known.top_lines));
  if (known.format != FileFormat::kAvro || known.bytes < kAvroMarkerBytes) return "";
  // The header and every block end with the same marker.
  const std::string marker = content_at(input, known.bytes - kAvroMarkerBytes, kAvroMarkerBytes);
  std::string head;
  read_content(input, 0, [&](std::string_view chunk) { return head.append(chunk).find(marker) == std::string::npos; });
  return head.substr(0, head.find(marker) + kAvroMarkerBytes);
}

// The line end that has followed a last row without one. Nothing if the row has grown instead.
std::optional<std::string> late_line_end(const SurveyInput& input, const KnownFile& known) {
  if (known.format != FileFormat::kCsv) return "";
  const std::size_t before = std::min<std::uint64_t>(known.bytes, 4);
  const std::string edge = content_at(input, known.bytes - before, before + 4);
  const auto is_line_end = [&](std::size_t at) { return at < edge.size() && (edge[at] == '\n' || edge[at] == '\r'); };
  const std::size_t last = edge.find_last_not_of('\0', before - 1);
  if (last < edge.size() && edge[last] == '\n') return "";
  if (!is_line_end(last) && !is_line_end(edge.find_first_not_of('\0', before))) return std::nullopt;
  const std::string_view next = std::string_view(edge).substr(std::min(before, edge.size()));
  // In UTF-16 and UTF-32, the line end stays as an empty line.
  if (next.find('\0') != std::string_view::npos) return "";
  return next.starts_with("\r\n") ? "\r\n" : next.starts_with('\n') ? "\n" : "";
}

// Nothing if the input has a fault, which the real survey reports.
std::optional<SurveyedFile> try_survey(const SurveyInput& input, const SurveyRules& rules) {
  try {
    SurveyedColumns columns;
    std::optional<SurveyedFile> file;
    for (FileSurvey survey(input, rules, columns); !file;) file = survey.step();
    return file;
  } catch (const Problem&) {
    return std::nullopt;
  } catch (const std::runtime_error&) {
    return std::nullopt;
  }
}

std::uint64_t end_of_complete_rows(const SurveyInput& copy, SurveyRules rules, bool has_quote) {
  const std::string head = content_at(copy, 0, 1024);
  if (head.starts_with("Obj\1")) return copy.size;
  const std::uint64_t end = end_of_lines(copy, rules.options, UINT64_MAX);
  const std::string text = decode_text(head, rules.options.lines.encoding);
  const std::size_t start = text.find_first_not_of(" \t\r\n");
  if (start != std::string::npos && (text[start] == '{' || text[start] == '[') && format_extension(copy.name) != ".csv") {
    // A JSON value shows by itself that it is complete.
    rules.keeps_bad_rows = false;
    const std::optional<SurveyedFile> whole = end < copy.size ? try_survey(copy, rules) : std::nullopt;
    return whole && whole->is_tabular && whole->layout.format != FileFormat::kCsv ? copy.size : end;
  }
  if (!has_quote || end == 0) return end;
  rules.may_continue = true;
  const std::optional<SurveyedFile> file = try_survey(copy, rules);
  return file && file->open_line > 0 ? end_of_lines(copy, rules.options, file->open_line - 1) : end;
}

}  // namespace

bool continues_last_row(const SurveyInput& input, const KnownFile& known) {
  return !late_line_end(input, known);
}

NewRows copy_new_rows(const SurveyInput& input, const FileMatch& match, bool may_grow, const SurveyRules& rules,
                      const std::filesystem::path& copy) {
  NewRows rows{.digest = match.grown.value_or(ContentDigest())};
  const std::string header = match.grown ? header_of(input, *match.file, rules.options) : "";
  if (match.grown) rows.digest.add(late_line_end(input, *match.file).value_or(""));
  std::filesystem::create_directories(copy.parent_path());
  const FileDescriptor file = open_copy(copy, O_WRONLY | O_CREAT | O_EXCL);
  const auto fail = [&] { throw std::system_error(errno, std::generic_category(), "cannot write " + copy.string()); };
  std::uint64_t size = 0;
  bool has_quote = false;
  const auto write = [&](std::string_view bytes) {
    size += bytes.size();
    has_quote = has_quote || bytes.find('"') != std::string_view::npos || bytes.find('\'') != std::string_view::npos;
    while (!bytes.empty()) {
      const ssize_t count = ::write(file.get(), bytes.data(), bytes.size());
      if (count < 0) fail();
      bytes.remove_prefix(static_cast<std::size_t>(count));
    }
    return true;
  };
  write(header);
  has_quote = false;
  read_content(input, rows.digest.size(), write);
  SurveyInput copied = input_of_copy(copy, input.shown, size);
  copied.is_csv = input.is_csv;
  copied.is_continuation = match.grown.has_value();
  if (may_grow && size > header.size()) copied.size = end_of_complete_rows(copied, rules, has_quote);
  rows.has_rest = copied.size < size;
  if (copied.size <= header.size()) return rows;
  if (::ftruncate(file.get(), static_cast<off_t>(copied.size)) != 0) fail();
  read_content(copied, header.size(), [&](std::string_view chunk) {
    rows.digest.add(chunk);
    return true;
  });
  copied.sheet = input.sheet;
  rows.input = std::move(copied);
  return rows;
}

}  // namespace sluice::readers
