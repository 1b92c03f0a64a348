// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/sqlite_address.hpp"

#include <filesystem>
#include <fstream>

#include "runtime/app/commands/copy/column_names.hpp"

namespace sluice::app {
namespace {

bool names_sqlite_file(const std::filesystem::path& path) {
  std::error_code ignored;
  const bool exists = std::filesystem::exists(path, ignored);
  if (exists && !std::filesystem::is_regular_file(path, ignored)) return false;
  constexpr std::string_view kMagic("SQLite format 3\0", 16);
  std::string start(kMagic.size(), '\0');
  if (std::ifstream(path, std::ios::binary).read(start.data(), std::ssize(start)) && start == kMagic) return true;
  const std::string extension = name_in_lower_case(path.extension().string());
  return extension == ".db" || extension == ".sqlite" || extension == ".sqlite3";
}

}  // namespace

CopyAddress as_sqlite_address(CopyAddress address) {
  if (address.kind != CopyAddress::Kind::kLocal || address.shown.ends_with('/') || !names_sqlite_file(address.path)) return address;
  address.kind = CopyAddress::Kind::kSqlite;
  address.settings["path"] = config_literal(address.path);
  address.identity = "sqlite:" + address.path;
  return address;
}

std::string bundled_plugin(const CopyJob& job, const std::string& name) {
  if (job.options.plugin_path.empty()) return name;
  const auto bundled = CopyJob().make_catalog()->resolve(name);
  return !bundled || job.make_catalog()->resolve(name).value_or("") == *bundled ? name : bundled->string();
}

}  // namespace sluice::app
