// SPDX-License-Identifier: Apache-2.0
// The setting `list_file`: the files of one table, which `sluice copy` has chosen from those that a source's patterns match.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace sluice::readers {

// A sheet is read from a text file with a line for each row, tabs between the cells, and backslash escapes. These facts complete it.
struct SheetFacts {
  struct Column {
    std::uint64_t text_row = 0;  // the last row whose text would pass for a value of another type
    std::string text = {};
    bool has_fraction = false;  // a stored number has a decimal point
  };

  std::vector<Column> columns = {};
  std::vector<std::string> notes = {};

  [[nodiscard]] std::string to_json() const;
};

class InputList {
 public:
  struct Entry {
    std::string name;  // of an unpacked file: the path of its archive or workbook, a slash, and its name in there
    std::shared_ptr<const SheetFacts> sheet;
  };

  // Returns null if `path` is empty. Throws ConfigError.
  [[nodiscard]] static std::shared_ptr<const InputList> load(const std::string& path);

  // Null if the file is not to be read.
  [[nodiscard]] const Entry* find(std::string_view path) const;

 private:
  std::map<std::string, Entry, std::less<>> entries_;
};

// Percent-encodes `%` and the bytes that JSON cannot hold.
[[nodiscard]] std::string encoded_path(std::string_view path);
// The name of an unpacked file, or else `path`. `list` may be null.
[[nodiscard]] std::string stable_path(const InputList* list, const std::string& path);

}  // namespace sluice::readers
