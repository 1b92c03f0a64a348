// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/taps/settings.hpp"

namespace sluice::singer {

enum class CatalogFlag : std::uint8_t { kCatalog, kProperties, kNone };
constexpr auto enum_names(CatalogFlag /*unused*/) {
  return std::to_array<EnumName<CatalogFlag>>(
      {{"catalog", CatalogFlag::kCatalog}, {"properties", CatalogFlag::kProperties}, {"none", CatalogFlag::kNone}});
}

enum class ActivateVersion : std::uint8_t { kWarn, kEmit, kIgnore };
constexpr auto enum_names(ActivateVersion /*unused*/) {
  return std::to_array<EnumName<ActivateVersion>>(
      {{"warn", ActivateVersion::kWarn}, {"emit", ActivateVersion::kEmit}, {"ignore", ActivateVersion::kIgnore}});
}

struct Settings : taps::TapSettings {
  CatalogFlag catalog_flag = CatalogFlag::kCatalog;
  ActivateVersion activate_version = ActivateVersion::kWarn;

  static void bind(Binding<Settings>& b) {
    taps::bind_tap(b, "For each stream, the replication method: FULL_TABLE, INCREMENTAL or LOG_BASED.");
    b.optional("catalog_flag", &Settings::catalog_flag, CatalogFlag::kCatalog,
               "The option through which the tap takes its catalog. Use none for a tap without discovery.");
    b.optional("activate_version", &Settings::activate_version, ActivateVersion::kWarn,
               "What to do when the tap replaces all rows of a stream.");
  }

  void validate() const {
    check({"FULL_TABLE", "INCREMENTAL", "LOG_BASED"});
    if (catalog_flag == CatalogFlag::kNone && (select != std::vector<std::string>{"*"} || !cursor_fields.empty() || !sync_modes.empty()))
      throw ConfigError("/catalog_flag", "select, cursor_fields and sync_modes need a catalog");
  }
};

}  // namespace sluice::singer
