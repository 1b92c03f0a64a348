// SPDX-License-Identifier: Apache-2.0
// The values of `sluice copy --sheet`, which are SHEET[!RANGE][=TABLE]. A sheet's name can have any character, so only the names in a
// workbook tell where it ends.
#pragma once

#include <compare>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/containers/cell_range.hpp"

namespace sluice::containers {

// The greatest match of a value decides its sheet.
struct NameMatch {
  std::size_t size = 0;  // of the name in the value
  bool is_exact = false;

  friend auto operator<=>(const NameMatch&, const NameMatch&) = default;
};

struct SheetChoice {
  std::string text = {};      // as the user has written it
  std::size_t name_size = 0;  // 0 chooses the first visible sheet
  std::optional<TableRange> range = {};
  std::string table = {};
};

// Collects the user's errors, so that they are not taken for faults of a file.
class SheetChoices {
 public:
  explicit SheetChoices(const std::vector<std::string>& values);

  [[nodiscard]] std::size_t size() const { return values_.size(); }
  // The name may be in Excel's apostrophes, in another ASCII case, or without the spaces at its ends.
  [[nodiscard]] std::optional<NameMatch> match(std::size_t index, const std::string& sheet) const;
  // Whether the value can mean the first visible sheet.
  [[nodiscard]] bool omits_name(std::size_t index) const;
  // Reads the rest of a value that has found its sheet. Returns nothing after an error.
  [[nodiscard]] std::optional<SheetChoice> take(std::size_t index, NameMatch match);

  void add_workbook(const std::string& shown, const std::vector<std::string>& sheets, bool has_choice);
  void note_empty_sheet(const std::string& value, const std::string& workbook);
  void refuse(const std::string& value, const std::string& cause);

  // The first error, or "". Each value needs a sheet in some workbook, and each workbook needs a value. A load that `adds_files`
  // may find no workbook today, or an empty sheet.
  [[nodiscard]] std::string problem(bool adds_files, const std::function<bool(const std::string&)>& is_excluded) const;

 private:
  struct Value {
    std::string text;
    bool has_sheet = false;
  };
  struct Workbook {
    std::string shown;
    std::string sheets;
    bool has_choice;
  };

  std::vector<Value> values_;
  std::vector<Workbook> workbooks_;
  std::string problem_;
  std::string empty_sheet_;  // the problem of the first one
};

}  // namespace sluice::containers
