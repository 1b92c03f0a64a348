// SPDX-License-Identifier: Apache-2.0
// The records of an .xls workbook, whose format is called BIFF. [MS-XLS] specifies version 8, and OpenOffice.org's "Microsoft Excel File
// Format" the earlier ones. A record has a type and a size of 16 bits each, and its numbers are little-endian.
#pragma once

#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>

#include "connectors/lib/containers/workspace.hpp"

namespace sluice::containers {

// A name that ends in a digit belongs to that version of BIFF, and to those up to the next name.
enum class XlsRecord : std::uint16_t {
  kZeros = 0x0000,
  kInteger2 = 0x0002,
  kNumber2 = 0x0003,
  kLabel2 = 0x0004,
  kBoolOrError2 = 0x0005,
  kFormula = 0x0006,
  kFormulaText2 = 0x0007,
  kBegin2 = 0x0009,
  kEnd = 0x000A,
  kFormat2 = 0x001E,
  kDateSystem = 0x0022,
  kPassword = 0x002F,
  kContinue = 0x003C,
  kCodePage = 0x0042,
  kSheet = 0x0085,
  kShortNumbers = 0x00BD,
  kRichLabel = 0x00D6,
  kStyle = 0x00E0,
  kSharedStrings = 0x00FC,
  kSharedLabel = 0x00FD,
  kNumber = 0x0203,
  kLabel = 0x0204,
  kBoolOrError = 0x0205,
  kFormula3 = 0x0206,
  kFormulaText = 0x0207,
  kBegin3 = 0x0209,
  kStyle3 = 0x0243,
  kShortNumber = 0x027E,
  kFormula4 = 0x0406,
  kBegin4 = 0x0409,
  kFormat = 0x041E,
  kStyle4 = 0x0443,
  kSharedFormula = 0x04BC,
  kBegin = 0x0809,
  kTable = 0x0872,
  kExtendedTable = 0x0878,
};

[[nodiscard]] inline std::uint16_t u16_at(std::string_view bytes, std::size_t at) {
  return static_cast<std::uint16_t>(static_cast<std::uint8_t>(bytes[at]) | static_cast<std::uint8_t>(bytes[at + 1]) << 8U);
}

// Reads one section of the stream at a time: the workbook's own records, or a sheet's. A read beyond the end of a record goes on in its
// kContinue record. The functions throw ContainerError and CancelledError.
class XlsRecords {
 public:
  struct Section {
    enum Kind : std::uint16_t { kWorkbook = 0x05, kSheet = 0x10, kChart = 0x20, kMacros = 0x40 };

    int version;  // 2 to 5, 8, or 0 if it is unknown
    std::uint16_t kind;
  };

  XlsRecords(ScratchFile& stream, std::stop_token stop) : stream_(stream), stop_(std::move(stop)) {}

  // Reads the first record of the section that lies between these offsets. `name` is for messages.
  Section begin(std::uint64_t start, std::uint64_t end, std::string name);
  // Moves to the next record, and skips embedded charts. Returns false at the section's end.
  [[nodiscard]] bool next();
  // next() then gives the record of this section that had this offset().
  void seek(std::uint64_t offset) { next_offset_ = offset; }

  [[nodiscard]] XlsRecord type() const { return type_; }
  [[nodiscard]] std::uint64_t offset() const { return offset_; }
  // The unread bytes of the record, without its continuations.
  [[nodiscard]] std::string_view rest() const { return std::string_view(body_).substr(position_); }
  [[nodiscard]] bool has_more();

  [[nodiscard]] std::uint8_t u8();
  [[nodiscard]] std::uint16_t u16() { return static_cast<std::uint16_t>(number(2)); }
  [[nodiscard]] std::uint32_t u32() { return static_cast<std::uint32_t>(number(4)); }
  [[nodiscard]] std::uint64_t u64() { return number(8); }
  void skip(std::uint64_t count);
  [[nodiscard]] std::string bytes(std::size_t count);
  // A string of version 8 after its length, as UTF-8. It skips the string's fonts and phonetic guide.
  [[nodiscard]] std::string unicode(std::size_t units);

  // `cause` continues a sentence whose subject is the section.
  [[noreturn]] void refuse(std::string_view cause) const;

 private:
  void read_record();
  [[nodiscard]] bool continue_record();
  void need_more();
  [[nodiscard]] std::uint64_t number(unsigned size);

  ScratchFile& stream_;
  std::stop_token stop_;
  std::string name_;
  std::uint64_t end_ = 0;
  std::uint64_t offset_ = 0;
  std::uint64_t next_offset_ = 0;
  XlsRecord type_ = XlsRecord::kEnd;
  std::string body_;
  std::size_t position_ = 0;
  unsigned zero_records_ = 0;  // in a row
};

// Versions 2 to 4, and the simplest exports, store the records without a compound file around them.
[[nodiscard]] bool starts_like_xls_records(std::string_view head);

}  // namespace sluice::containers
