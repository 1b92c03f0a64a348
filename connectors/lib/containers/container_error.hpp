// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>
#include <string>
#include <utility>

namespace sluice::containers {

// An archive or a workbook cannot be unpacked. The caller adds the file's name.
class ContainerError : public std::runtime_error {
 public:
  explicit ContainerError(const std::string& cause, std::string hint = "Download or save the file again.")
      : std::runtime_error(cause), hint_(std::move(hint)) {}
  [[nodiscard]] const std::string& hint() const { return hint_; }

 private:
  std::string hint_;
};

}  // namespace sluice::containers
