// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include <sluice/http/login.hpp>

namespace sluice::http_source {

enum class BodyFormat : std::uint8_t { kJson, kLines };
constexpr auto enum_names(BodyFormat) {
  return std::to_array<EnumName<BodyFormat>>({{"json", BodyFormat::kJson}, {"lines", BodyFormat::kLines}});
}

enum class Paging : std::uint8_t { kNone, kLink, kUrl, kToken };
constexpr auto enum_names(Paging) {
  return std::to_array<EnumName<Paging>>(
      {{"none", Paging::kNone}, {"link", Paging::kLink}, {"url", Paging::kUrl}, {"token", Paging::kToken}});
}

struct PagingSettings {
  Paging type = Paging::kNone;
  std::string field{};
  std::string parameter{};
  bool tail = false;

  static void bind(Binding<PagingSettings>& b);
};

struct CursorSettings {
  std::string field{};
  std::string parameter{};
  std::string initial{};

  static void bind(Binding<CursorSettings>& b);
};

struct Settings : HttpLoginSettings {
  Duration poll_interval{};
  BodyFormat format = BodyFormat::kJson;
  std::string records_field{};
  bool records_optional = false;
  std::string key_field{};
  Size max_response_size = 16 * kMiB;
  PagingSettings paging{};
  CursorSettings cursor{};

  static void bind(Binding<Settings>& b);
  void validate() const;
};

}  // namespace sluice::http_source
