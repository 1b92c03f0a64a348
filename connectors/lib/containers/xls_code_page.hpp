// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "connectors/lib/readers/survey/legacy_text.hpp"

namespace sluice::containers {

// Converts the text of a workbook from before Excel 97 to UTF-8. If the workbook names no code page, its text must be UTF-8 or clearly
// Windows-1252, as that of a CSV file. The functions throw ContainerError.
class XlsCodePage {
 public:
  void set(std::uint16_t number);
  [[nodiscard]] std::string decode(std::string bytes);
  // For text that is not loaded. It returns the bytes themselves if it cannot convert them.
  [[nodiscard]] std::string decode_if_possible(std::string bytes);
  // Call it after the last text.
  void check_guess() const;

 private:
  struct Closer {
    void operator()(void* converter) const;
  };

  [[nodiscard]] std::optional<std::string> convert(std::string& bytes);

  std::uint16_t number_ = 0;  // 0 if the workbook names none
  std::unique_ptr<void, Closer> converter_;
  readers::WesternText western_;
  bool has_western_ = false;
};

}  // namespace sluice::containers
