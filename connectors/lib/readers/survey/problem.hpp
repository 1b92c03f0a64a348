// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <exception>
#include <string>
#include <utility>
#include <vector>

namespace sluice::readers {

// How the plan names a file.
[[nodiscard]] inline std::string without_directory(const std::string& file) {
  return file.substr(file.rfind('/') + 1);
}

// Settings that cure a problem in one case.
struct Choice {
  std::string when;
  std::vector<std::string> options;  // KEY=VALUE
};

// Why an input cannot be loaded, or a column cannot get a type.
struct Problem : std::exception {
  Problem(std::uint64_t at, std::string cause, std::vector<Choice> cures = {}, bool of_one_row = false)
      : line(at), text(std::move(cause)), choices(std::move(cures)), is_bad_row(of_one_row) {}

  [[nodiscard]] const char* what() const noexcept override { return text.c_str(); }
  [[nodiscard]] std::string to_json(const std::string& file) const;
  // The text and the choices, without the line.
  [[nodiscard]] std::string with_advice() const;

  std::uint64_t line;  // 0 if unknown
  std::string text;
  std::vector<Choice> choices;
  bool is_bad_row;
};

}  // namespace sluice::readers
