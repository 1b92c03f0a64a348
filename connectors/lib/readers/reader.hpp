// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

#include <sluice/line_decoder.hpp>

#include "connectors/lib/readers/csv_options.hpp"
#include "connectors/lib/readers/multiline.hpp"

namespace sluice::readers {

// kDetected is the setting `lines` with detect_format, which examines only the content. kAuto also goes by the input's name.
enum class FileFormat : std::uint8_t { kDetected, kLines, kCsv, kJsonValues, kAvro, kContainer, kParquet, kAuto };

constexpr auto enum_names(FileFormat) {
  return std::to_array<EnumName<FileFormat>>({{"lines", FileFormat::kLines},
                                              {"csv", FileFormat::kCsv},
                                              {"json_values", FileFormat::kJsonValues},
                                              {"avro", FileFormat::kAvro},
                                              {"container", FileFormat::kContainer},
                                              {"parquet", FileFormat::kParquet},
                                              {"auto", FileFormat::kAuto}});
}

// What happens to a line longer than max_line_bytes.
enum class LongLine : std::uint8_t { kCut, kSkip, kStop };

constexpr auto enum_names(LongLine) {
  return std::to_array<EnumName<LongLine>>({{"cut", LongLine::kCut}, {"skip", LongLine::kSkip}, {"stop", LongLine::kStop}});
}

inline constexpr const char* kDetectTablesDescription =
    "With `csv.survey`, find a file's table as `sluice copy` does: in a `*.txt` file with a header, or in the list of a JSON document. "
    "`NA` among numbers is null, and a JSON field of mixed types is text.";

inline constexpr const char* kSkipUploadsDescription =
    "Skip unfinished uploads and Excel's lock files, such as `a.csv.part`, `a.csv.tmp` and `~$a.xlsx`, unless a pattern has that ending.";

class InputList;
class Plan;
class PlannedValues;

struct Options {
  FileFormat format = FileFormat::kDetected;
  LineOptions lines = {.cut_long_lines = true};
  LongLine long_line = LongLine::kCut;
  MultilineRule multiline = {};
  CsvOptions csv = {};
  std::string array_field = {};                // the member of each top-level JSON object that holds the records, or "."
  std::string detected_list = {};              // without `array_field`: that member, in the first document only
  bool detects_tables = false;                 // the setting `detect_tables`
  bool skips_uploads = false;                  // the setting `skip_uploads`
  bool allows_binary = false;                  // binary content is split at LF bytes like text
  std::shared_ptr<const Plan> plan = {};       // decides the format, the layout and the columns of each input
  bool has_line_setting = true;                // the user can change `lines.max_line_bytes`
  std::shared_ptr<const InputList> list = {};  // null if all matching inputs are read

  // Empty if the top-level values are the records.
  [[nodiscard]] std::string_view record_list() const {
    if (array_field.empty()) return detected_list;
    return array_field == "." ? std::string_view() : array_field;
  }
  [[nodiscard]] bool detects() const { return format == FileFormat::kDetected || format == FileFormat::kAuto; }
  // Throws ConfigError, with pointers to the keys that both connectors use.
  void check() const;
};

// The input cannot be read further. what() names the cause and the setting that helps; the caller adds the name of the input.
class ReadError : public std::runtime_error {
 public:
  enum class Cause : std::uint8_t { kBinary, kCsv, kJson, kAvro, kParquet };

  ReadError(Cause cause, const std::string& message) : std::runtime_error(message), cause_(cause) {}
  [[nodiscard]] Cause cause() const { return cause_; }

 private:
  Cause cause_;
};

// A JSON value is not UTF-8.
class JsonEncodingError : public ReadError {
 public:
  explicit JsonEncodingError(const std::string& text)
      : ReadError(Cause::kJson, text + "; set `encoding`, for example to \"windows-1252\""), problem_size_(text.size()) {}
  [[nodiscard]] std::string problem() const { return {what(), problem_size_}; }

 private:
  std::size_t problem_size_;
};

// Tells which records of an input were consumed. Connectors store both numbers.
struct Position {
  std::uint64_t offset = 0;
  std::uint64_t detail = 0;  // the format and its state at `offset`; 0 if unknown

  friend bool operator==(const Position&, const Position&) = default;
};

// Where reading continues. In a container log, that is the start of the earliest unfinished message, which can precede the offset.
// In an unfinished Parquet file it is 0.
[[nodiscard]] std::uint64_t resume_offset(const Position& position);

class CellRow;

// The header of a row that a plan cannot load. Its value names the input, the line and the cause.
inline constexpr std::string_view kBadRowHeader = "sluice.bad_row";
// A JSON array of the columns whose null is the JSON value, not SQL's NULL.
inline constexpr std::string_view kJsonNullsHeader = "sluice.json_nulls";

struct Record {
  std::string_view text = {};
  std::uint64_t end_offset = 0;
  std::uint64_t uncut_bytes = 0;  // 0 unless the line was cut
  bool partial = false;           // its end has not been seen
  bool continued = false;         // the rest of a record that was delivered as partial
  bool json = false;
  bool follows_detected_list = false;  // an earlier document of the input was delivered as the objects of its list
  bool is_json_line = false;           // a line that a survey has validated
  std::string_view csv_error = {};
  std::string_view bad_row = {};       // the value of kBadRowHeader
  std::string_view json_nulls = {};    // the value of kJsonNullsHeader
  std::string_view table_schema = {};  // the value of cdc::kTableSchemaHeader, if the file knows its types
  std::string_view split_by = {};      // the limit that has ended the record early; its rest is in the next record
  CellRow* csv_row = nullptr;          // replaces `text` if the consumer takes_cells()
};

class Consumer {
 public:
  virtual ~Consumer() = default;
  // Returns false if the batch is full. The record is then offered again.
  [[nodiscard]] virtual bool consume(const Record& record) = 0;
  [[nodiscard]] virtual bool takes_cells() const { return false; }
  virtual void line_skipped() {}
  virtual void warn(std::string_view /*text*/) {}
};

enum class Step : std::uint8_t {
  kMore,     // everything that was fed is consumed or held
  kFull,     // the consumer refused a record
  kTooLong,  // stopped at a long line, with LongLine::kStop
  kRestart,  // the format changes here, or the CsvTable needs a survey; continue with a new Reader at position()
  kWaiting,  // from complete_from: the rest of a message has not been written yet
};

// What to deliver without waiting for more input.
struct Flush {
  bool end = false;     // everything; the input cannot be fed further
  bool groups = false;  // multiline records, and a JSON document that waits for a pause
};

// What a reader holds back until more input or a Flush comes.
struct Held {
  std::uint64_t unfinished_bytes = 0;  // of a line, row, value, block or message
  std::uint64_t undecided_bytes = 0;   // the last bytes fed, while the format is unknown
  std::uint64_t group_end = 0;         // an offset that position() can still move to
  bool group = false;                  // what Flush::groups delivers
  bool message_parts = false;          // see complete_from
};

// The bytes around the resume offset, if an earlier reader may have flushed an unfinished line there.
struct LineContext {
  char last = '\n';           // the last character before the offset
  bool after_return = false;  // that is a CR, and no LF follows it
};

class CsvTable;
class Decoder;

// Turns the bytes of one file or object into records, in bounded memory and however the bytes are divided into chunks. Not thread-safe.
//
//   while (reader.needs_review()) reader.review(next bytes, from byte 0 up to resume_offset(start) at most);
//   reader.begin();
//   for (each chunk from resume_offset(start)) { reader.feed(chunk); reader.drain(consumer); }
//   reader.flush({.end = true, .groups = true}, consumer);
//
// Any step may throw ReadError or TextError. Only position() is valid afterwards.
class Reader {
 public:
  // `options` must outlive the reader. `name` is the input's path or key. `csv_table` must have the same options.
  Reader(const Options& options, std::string_view name, Position start = {}, CsvTable* csv_table = nullptr);
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;
  ~Reader();

  // A resumed reader first needs the start of the input, for its encoding and header.
  [[nodiscard]] bool needs_review() const { return needs_review_; }
  void review(std::string_view chunk);
  void begin(const LineContext& context = {});
  // Before the first feed of an input that is read from its start: passes over that many NUL bytes.
  void skip_hole(std::uint64_t bytes);

  // `chunk` must stay valid, and feed must not be called again, until drain has returned kMore.
  void feed(std::string_view chunk);
  [[nodiscard]] Step drain(Consumer& consumer);
  // Call it whenever all available input is drained. Repeat it after kFull.
  [[nodiscard]] Step flush(const Flush& flush, Consumer& consumer);
  // Completes the container messages that a rotation has split. `head` is the start of the next file, and `position` is that file's
  // position, which moves past the parts that were used.
  [[nodiscard]] Step complete_from(std::string_view head, Position& position, Consumer& consumer);

  [[nodiscard]] Position position() const;
  [[nodiscard]] Held held() const;
  // False for JSON and Avro, whose records cannot be found from the end of the input. Valid once the format is known.
  [[nodiscard]] bool is_line_based() const { return line_based_; }

 private:
  // Creates the decoder, unless more of the input is needed to choose it.
  void choose(bool idle, bool complete);
  void choose_and_feed(bool idle, bool complete, Consumer& consumer);

  const Options& options_;
  Position start_;
  CsvTable* csv_table_;
  std::string extension_;
  bool needs_review_;
  bool line_based_ = true;
  std::uint64_t reviewed_ = 0;
  std::uint64_t hole_ = 0;
  std::uint64_t withheld_bytes_ = 0;  // were fed while the CsvTable could not tell how to read them
  std::string head_;
  std::string warning_;
  std::unique_ptr<PlannedValues> planned_;  // null without a plan
  std::unique_ptr<Decoder> decoder_;
};

}  // namespace sluice::readers
