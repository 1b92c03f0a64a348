// SPDX-License-Identifier: Apache-2.0
// One record per element of a top-level array, or per top-level object. This file finds where values end; JsonDocument validates them.
#include <fmt/format.h>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/readers/line_input.hpp"

namespace sluice::readers {
namespace {

using std::string_view_literals::operator""sv;

struct CodeUnits {
  std::string encoding;
  std::size_t bytes = 1;
  bool big_endian = false;
};

// JSON starts with an ASCII character, so the NUL bytes show the encoding if there is no byte order mark.
CodeUnits json_code_units(std::string_view head, const std::string& encoding) {
  const auto zero = [&](std::size_t at) { return at < head.size() && head[at] == '\0'; };
  if (head.starts_with("\xEF\xBB\xBF")) return {"auto"};
  if (head.starts_with("\0\0\0\0"sv)) return {encoding};  // a hole
  if (zero(0) && zero(1)) return {"UTF-32BE", 4, true};
  if (zero(2) && zero(3)) return {"UTF-32LE", 4};
  if (zero(0) || head.starts_with("\xFE\xFF")) return {"UTF-16BE", 2, true};
  if (zero(1) || head.starts_with("\xFF\xFE")) return {"UTF-16LE", 2};
  return {encoding};
}

bool is_json_blank(char32_t c) {
  return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

bool is_json_token(char32_t c) {
  return !is_json_blank(c) && c != ',' && c != ':' && c != '"' && c != '{' && c != '}' && c != '[' && c != ']';
}

class JsonDecoder final : public Decoder {
 public:
  explicit JsonDecoder(const Start& start)
      : options_(start.options),
        units_(json_code_units(start.head, start.options.lines.encoding)),
        detected_(start.detected),
        list_(start.options.record_list()),
        position_(start.position),
        offset_(resume_offset(start.position)),
        array_(static_cast<Array>(detail_of(start.position, Kind::kJson) % 3)),
        expect_(array_ == Array::kNone ? Expect::kDocument : Expect::kComma),
        after_object_(offset_ > 0 && !start.follows_hole && array_ == Array::kNone),
        document_start_(offset_) {}

  void feed(std::string_view chunk) override { input_ = chunk; }

  Step drain(Consumer& consumer) override {
    while (true) {
      if (complete_ && !emit(consumer)) return Step::kFull;
      if (is_text_) {
        consumer.warn(fmt::format("the text after byte {} is not JSON and is read as lines", position_.offset));
        position_ = LineInput::after_value(position_.offset);
        return Step::kRestart;
      }
      if (!next_unit()) return Step::kMore;
    }
  }

  Step flush(const Flush& flush, Consumer& /*consumer*/) override {
    if (flush.end && held().unfinished_bytes > 0) {
      stop(fmt::format("it is truncated: it ends at byte {}, inside the {} at byte {}", offset_, value_.empty() ? "document" : "value",
                       value_.empty() ? document_start_ : value_start_));
    }
    return Step::kMore;
  }

  [[nodiscard]] Position position() const override { return position_; }

  [[nodiscard]] Held held() const override {
    const bool open = expect_ != Expect::kDocument || !value_.empty() || !unit_.empty();
    return {.unfinished_bytes = open ? std::max<std::uint64_t>(1, offset_ - position_.offset) : 0};
  }

 private:
  // The array whose elements are being read. The values are stored.
  enum class Array : std::uint8_t { kNone, kTopLevel, kField };
  enum class Expect : std::uint8_t { kDocument, kElement, kComma, kMembers };

  // Returns false at the end of the chunk.
  bool next_unit() {
    if (quoted_ && !escaped_ && !value_.empty() && units_.bytes == 1) {
      std::size_t plain = 0;
      while (plain < input_.size() && input_[plain] != '"' && input_[plain] != '\\' && input_[plain] != '\n') ++plain;
      keep(input_.substr(0, plain));
      input_.remove_prefix(plain);
      offset_ += plain;
    }
    while (unit_.size() < units_.bytes) {
      if (input_.empty()) return false;
      unit_ += input_.front();
      input_.remove_prefix(1);
    }
    char32_t c = 0;
    for (std::size_t i = 0; i < unit_.size(); ++i) {
      c = c << 8 | static_cast<unsigned char>(unit_[units_.big_endian ? i : unit_.size() - 1 - i]);
    }
    // A number or word ends only at the next character, which is then read again.
    if (!value_.empty() && depth_ == 0 && !quoted_ && !is_json_token(c)) {
      complete_ = true;
      return true;
    }
    value_.empty() ? read_between_values(c) : read_in_value(c);
    offset_ += unit_.size();
    unit_.clear();
    return true;
  }

  void read_between_values(char32_t c) {
    if (expect_ == Expect::kMembers) return read_member(c);
    if (is_json_blank(c)) return;
    if (expect_ == Expect::kDocument) return start_document(c);
    // A log line such as "[INFO] started" is not an array.
    if (detected_ && after_object_ && is_json_token(c)) {
      is_text_ = true;
    } else if (c == ']') {
      expect_ = array_ == Array::kField ? Expect::kMembers : Expect::kDocument;
      depth_ = array_ == Array::kField ? 1 : 0;
      found_field_ = true;
      array_ = Array::kNone;
    } else if (expect_ == Expect::kComma) {
      if (c != ',') stop(fmt::format("a comma or ] is missing at byte {}", offset_));
      expect_ = Expect::kElement;
    } else {
      if (c == ',' || c == ':' || c == '}') stop(fmt::format("a value is missing at byte {}", offset_));
      start_value(c);
    }
  }

  void start_document(char32_t c) {
    const bool is_mark = c == 0xFEFF || (units_.bytes == 1 && (c == 0xEF || c == 0xBB || c == 0xBF));
    // RFC 7464 puts a record separator before each value, and a crash can leave NUL bytes.
    if (is_mark || c == 0x1E || c == 0 || c == ',') return;
    document_start_ = offset_;
    if (c == '[') {
      array_ = Array::kTopLevel;
      expect_ = Expect::kElement;
    } else if (c == '{' && !list_.empty()) {
      expect_ = Expect::kMembers;
      found_field_ = false;
      depth_ = 1;
    } else if (c == '{') {
      start_value(c);
    } else if (detected_ && after_object_) {
      is_text_ = true;
    } else {
      stop(fmt::format("neither an array nor an object starts at byte {}", offset_));
    }
  }

  void start_value(char32_t c) {
    value_start_ = offset_;
    last_ = ',';
    read_in_value(c);
  }

  void read_in_value(char32_t c) {
    if (!quoted_ && is_json_blank(c)) {
      after_blank_ = true;
      return;
    }
    // Without the blank, "1 2" would be a number.
    if (std::exchange(after_blank_, false) && is_json_token(c) && is_json_token(last_)) {
      stop(fmt::format("a comma is missing at byte {}", offset_));
    }
    keep(unit_);
    track(c);
    complete_ = depth_ == 0 && !quoted_ && !is_json_token(c);
  }

  // Passes over the members of a top-level object, up to array_field.
  void read_member(char32_t c) {
    if (!quoted_ && is_json_blank(c)) return;
    if (!quoted_ && depth_ == 1 && c == '[' && last_ == ':' && key_ == list_) {
      array_ = Array::kField;
      expect_ = Expect::kElement;
      depth_ = 0;
      key_.clear();  // a reader that resumes inside the array does not know it either
      return;
    }
    if (!quoted_ && c == '"') key_.clear();
    if (quoted_ && c != '"' && key_.size() <= list_.size()) key_ += static_cast<char>(c);
    track(c);
    if (depth_ > 0) return;
    if (!found_field_) stop(fmt::format("the object at byte {} has no array \"{}\" (array_field)", document_start_, list_));
    expect_ = Expect::kDocument;
    follows_detected_list_ = options_.array_field.empty();
    if (follows_detected_list_) list_ = {};
  }

  void track(char32_t c) {
    if (quoted_) {
      if (c == '\n') stop(fmt::format("a string is not closed at byte {}", offset_));
      quoted_ = escaped_ || c != '"';
      escaped_ = !escaped_ && c == '\\';
      return;
    }
    last_ = c;
    quoted_ = c == '"';
    if (c == '{' || c == '[') ++depth_;
    if (c == '}' || c == ']') --depth_;
  }

  void keep(std::string_view bytes) {
    value_ += bytes;
    if (value_.size() <= options_.lines.max_line_bytes) return;
    stop(fmt::format("the value at byte {} is longer than max_line_bytes ({}); if it holds the records in an array, set array_field",
                     value_start_, options_.lines.max_line_bytes));
  }

  bool emit(Consumer& consumer) {
    if (!std::exchange(validated_, true)) validate();
    if (!consumer.consume({.text = value_, .end_offset = offset_, .json = true, .follows_detected_list = follows_detected_list_}))
      return false;
    position_ = make_position(offset_, Kind::kJson, static_cast<std::uint64_t>(array_));
    after_object_ = array_ == Array::kNone;
    if (!after_object_) expect_ = Expect::kComma;
    value_.clear();
    complete_ = validated_ = follows_detected_list_ = false;
    return true;
  }

  void validate() {
    if (units_.encoding != "auto") value_ = decode_text(value_, units_.encoding);
    if (!is_utf8(value_)) {
      throw JsonEncodingError(fmt::format("the value at byte {} is not valid UTF-8", value_start_));
    }
    try {
      (void)document_.parse(value_);
    } catch (const RecordError& error) {
      stop(fmt::format("the value at byte {} is invalid (without its whitespace: {})", value_start_, error.what()));
    }
  }

  [[noreturn]] static void stop(const std::string& problem) { throw ReadError(ReadError::Cause::kJson, problem); }

  const Options& options_;
  CodeUnits units_;
  bool detected_;
  std::string_view list_;  // the member that holds the records of the next document
  Position position_;
  std::uint64_t offset_;  // of unit_
  Array array_;
  Expect expect_;
  bool after_object_;  // the last record was a top-level object
  std::uint64_t document_start_;
  std::uint64_t value_start_ = 0;
  std::string_view input_;
  std::string unit_;
  std::string value_;  // without the whitespace between its tokens
  std::string key_;
  std::uint64_t depth_ = 0;
  char32_t last_ = ',';  // outside strings and whitespace
  bool quoted_ = false;
  bool escaped_ = false;
  bool after_blank_ = false;
  bool complete_ = false;
  bool validated_ = false;
  bool found_field_ = false;
  bool is_text_ = false;
  bool follows_detected_list_ = false;
  JsonDocument document_;
};

}  // namespace

std::unique_ptr<Decoder> make_json_decoder(const Start& start) {
  return std::make_unique<JsonDecoder>(start);
}

}  // namespace sluice::readers
