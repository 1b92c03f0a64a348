// SPDX-License-Identifier: Apache-2.0
// The setting `list_file`: the files of one table, which `sluice copy` has chosen from those that a source's patterns match.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace sluice::readers {

// A sheet is read from a text file with a line for each row, tabs between the cells, and backslash escapes. These facts complete it.
struct SheetFacts {
  struct Column {
    std::uint64_t text_row = 0;  // the last row whose text would pass for a value of another type
    std::string text = {};
    bool has_fraction = false;     // a stored number has a decimal point
    bool has_long_number = false;  // a stored number has more digits than Excel shows
    bool has_duration = false;
    std::size_t number = 0;  // its position if the text had all empty columns, from 1
    std::string name = {};   // unless the range has a header
  };
  // Rows that look like totals or notes.
  struct OddRows {
    std::uint64_t first_row = 0;  // 0 if there are none
    std::string rows = {};        // "7 and 21 to 23"
    // The range without them is `first_column`, the header's row and `range_end`. The latter is empty if it would be too long.
    std::string first_column = {};
    std::string range_end = {};
  };

  std::vector<Column> columns = {};
  std::vector<std::string> notes = {};
  std::uint32_t first_row = 0;  // of the range; 0 if the survey looks for the header
  bool has_header = true;
  bool has_chosen_range = false;
  bool has_chosen_end = false;  // the user has named the last row
  OddRows odd = {};
  std::string cells_below = {};  // which the range leaves out, such as "the cell A9"
  // These are for --sheet.
  std::string name = {};                   // of the sheet, as that option takes it
  bool is_chosen = false;                  // the option has this name
  std::string table = {};                  // as the option gives it. The command sets it for other sheets too.
  bool has_siblings = false;               // the command loads other sheets too, which a --sheet would leave out
  std::vector<std::string> unchosen = {};  // the workbook's sheets that the option leaves out, named as in the last part of `shown`

  [[nodiscard]] std::string to_json() const;
};

class InputList {
 public:
  struct Entry {
    std::string name;  // of an unpacked file: the path of its archive or workbook, a slash, and its name in there
    std::shared_ptr<const SheetFacts> sheet;
    bool is_csv = false;     // like the files beside it, although neither its name nor its content shows that
    std::size_t number = 0;  // in the list, from 1
  };

  // Returns null if `path` is empty. Throws ConfigError.
  [[nodiscard]] static std::shared_ptr<const InputList> load(const std::string& path);

  // Null if the file is not to be read.
  [[nodiscard]] const Entry* find(std::string_view path) const;
  // Whether the sheet or member of this name is blank, or its workbook no longer has it. It may have had rows.
  [[nodiscard]] bool has_lost(std::string_view name) const;

 private:
  std::map<std::string, Entry, std::less<>> entries_;
  std::set<std::string, std::less<>> blank_;
  std::set<std::string, std::less<>> sheets_;
};

// Percent-encodes `%` and the bytes that JSON cannot hold.
[[nodiscard]] std::string encoded_path(std::string_view path);
// The name of an unpacked file, or else `path`. `list` may be null.
[[nodiscard]] std::string stable_path(const InputList* list, const std::string& path);

}  // namespace sluice::readers
