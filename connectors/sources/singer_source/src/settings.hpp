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

enum class Method : std::uint8_t { kFullTable, kIncremental, kLogBased };
constexpr auto enum_names(Method /*unused*/) {
  return std::to_array<EnumName<Method>>(
      {{"FULL_TABLE", Method::kFullTable}, {"INCREMENTAL", Method::kIncremental}, {"LOG_BASED", Method::kLogBased}});
}

struct Settings : taps::TapSettings {
  CatalogFlag catalog_flag = CatalogFlag::kCatalog;
  ActivateVersion activate_version = ActivateVersion::kWarn;

  static void bind(Binding<Settings>& b) {
    taps::bind_tap(b, {Method::kFullTable, Method::kIncremental, Method::kLogBased});
    b.optional("catalog_flag", &Settings::catalog_flag, CatalogFlag::kCatalog,
               "The option through which the tap takes its catalog. Use none for a tap without discovery.");
    b.optional("activate_version", &Settings::activate_version, ActivateVersion::kWarn,
               "What to do when the tap replaces all rows of a stream.");
  }

  void validate() const {
    check();
    if (catalog_flag == CatalogFlag::kNone && (select != std::vector<std::string>{"*"} || !cursor_fields.empty() || !sync_modes.empty()))
      throw ConfigError("/catalog_flag", "select, cursor_fields and sync_modes need a catalog");
    if (activate_version == ActivateVersion::kEmit && records == taps::Records::kChanges)
      throw ConfigError("/activate_version", R"(`emit` needs records = "rows"; change events apply the message)");
  }
};

}  // namespace sluice::singer
