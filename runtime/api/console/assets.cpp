// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/console/assets.hpp"

#include <algorithm>
#include <span>

#include "runtime/base/embedded_file.hpp"

namespace sluice::embedded {
std::span<const EmbeddedFile> console_files();
}

namespace sluice::web_console {
namespace {

std::string_view content_type_of(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  return "text/javascript; charset=utf-8";
}

}  // namespace

std::optional<Asset> find_asset(std::string_view name) {
  const auto files = embedded::console_files();
  const auto file = std::ranges::find(files, name, &EmbeddedFile::name);
  if (file == files.end()) return std::nullopt;
  return Asset{.content_type = content_type_of(name), .body = file->contents};
}

}  // namespace sluice::web_console
