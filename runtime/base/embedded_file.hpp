// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace sluice {

// A file that cmake/embed_files.cmake compiled into the program.
struct EmbeddedFile {
  std::string_view name;
  std::string_view contents;
};

}  // namespace sluice
