// SPDX-License-Identifier: Apache-2.0
// The bytes and lines of one input, in bounded memory.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <sluice/line_decoder.hpp>

#include "connectors/lib/parquet/file_reader.hpp"
#include "connectors/lib/readers/decompressor.hpp"
#include "connectors/lib/readers/input_list.hpp"
#include "connectors/lib/readers/survey/legacy_text.hpp"

namespace sluice::readers {

struct Options;

struct SurveyInput {
  std::string name = {};   // as a Reader gets it
  std::string shown = {};  // in messages
  std::uint64_t size = 0;
  // Returns at least one and at most `limit` of the stored bytes at `offset`, or throws. They are valid until the next call.
  std::function<std::string_view(std::uint64_t offset, std::uint64_t limit)> read = {};
  std::vector<parquet::PartitionColumn> partitions = {};
  Compression compression = Compression::kAuto;  // the setting
  std::shared_ptr<const SheetFacts> sheet = {};
  std::string path = {};     // as the source lists it
  bool is_unpacked = false;  // `name` and `path` are temporary, and only `shown` identifies it in every run
  // These are for the list of tables.
  std::string unreadable = {};   // why a file was not unpacked
  std::size_t sheet_number = 0;  // rises within a workbook
  bool is_only_sheet = false;    // its workbook shows no other one
  bool is_hidden = false;
  // These are for a FileSelection.
  std::string stamp = {};     // changes whenever the content does
  std::string identity = {};  // stays through a rename; empty for an object
  std::int64_t modified_us = 0;
  bool is_matched = true;  // else it only lies beside the matching files, and may be a rotation of one
  std::function<bool()> may_grow = {};
  bool is_continuation = false;  // it holds the rows that a loaded file has gained
  // Gets the decompressed chunks of each pass, and an empty one at the end.
  std::function<void(std::uint64_t offset, std::string_view chunk)> on_content = {};
  bool is_csv = false;  // whatever its name

  [[nodiscard]] bool is_object() const { return identity.empty(); }
};

class InputBytes {
 public:
  explicit InputBytes(const SurveyInput& input);

  // The start of the decompressed input, which is long enough to detect its format.
  [[nodiscard]] const std::string& head() const { return head_; }
  [[nodiscard]] bool is_compressed() const { return decompressor_.has_value(); }
  // The head, then the other chunks, and then nothing.
  [[nodiscard]] std::string_view next();

 private:
  void fill();
  [[nodiscard]] std::string_view read();
  [[nodiscard]] std::string_view decompress();

  const SurveyInput& input_;
  std::uint64_t offset_ = 0;
  std::uint64_t content_offset_ = 0;
  std::string_view stored_;
  std::optional<Decompressor> decompressor_;
  std::string output_;
  std::string head_;
  bool has_given_head_ = false;
};

// The input is neither UTF-8 nor clearly Windows-1252.
struct UnclearEncoding : std::exception {};

struct SampleLine {
  std::string text;
  bool crlf;
  bool is_valid;
};

class InputLines {
 public:
  // With `guesses_encoding`, Windows-1252 is converted, and the functions throw UnclearEncoding. They throw Problem for a long line,
  // unless it is to be skipped.
  InputLines(InputBytes& bytes, const Options& options, bool guesses_encoding, bool skips_long_lines);

  // Reads ahead, before the first call of next().
  [[nodiscard]] const std::vector<SampleLine>& sample(std::size_t lines_min);
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  // It can be repeated after the input's `read` has failed.
  [[nodiscard]] bool next();
  // The offset after the lines that were read, also ahead.
  [[nodiscard]] std::uint64_t end_offset() const { return line_end_; }
  [[nodiscard]] bool is_western() const { return is_western_; }

  std::string_view text;
  std::uint64_t number = 0;
  bool crlf = false;
  bool is_valid = true;       // as UTF-8
  bool may_continue = false;  // a last line without a newline is not read

 private:
  [[nodiscard]] bool read();
  void check_encoding();
  [[noreturn]] void refuse_long_line(std::uint64_t line) const;

  InputBytes& bytes_;
  const Options& options_;
  LineDecoder decoder_;
  std::vector<SampleLine> sample_;
  WesternText western_;
  std::string converted_;
  std::uint64_t lines_read_ = 0;
  std::uint64_t line_end_ = 0;
  std::uint64_t bytes_fed_;
  bool guesses_encoding_;
  bool skips_long_lines_;
  bool is_finishing_ = false;
  bool has_ended_ = false;
  bool is_western_ = false;
  bool has_utf8_ = false;
};

}  // namespace sluice::readers
