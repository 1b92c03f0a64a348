// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <sluice/os/file_descriptor.hpp>

namespace sluice::writers {

// A temporary file of an export. An export cannot resume, so every failure throws FatalError.
class OutputFile {
 public:
  // Creates or empties the file.
  explicit OutputFile(std::string path);

  void write(std::string_view bytes);

 private:
  std::string path_;
  FileDescriptor file_;
};

// Throws FatalError with the text of errno.
[[noreturn]] void throw_export_error(std::string_view action, const std::string& path);

}  // namespace sluice::writers
