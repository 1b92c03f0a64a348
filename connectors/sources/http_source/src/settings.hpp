// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <sluice/http/api.hpp>

namespace sluice::http_source {

enum class BodyFormat : std::uint8_t { kJson, kLines };
constexpr auto enum_names(BodyFormat) {
  return std::to_array<EnumName<BodyFormat>>({{"json", BodyFormat::kJson}, {"lines", BodyFormat::kLines}});
}

enum class Paging : std::uint8_t { kNone, kLink, kUrl, kToken, kPage, kOffset };
constexpr auto enum_names(Paging) {
  return std::to_array<EnumName<Paging>>({{"none", Paging::kNone},
                                          {"link", Paging::kLink},
                                          {"url", Paging::kUrl},
                                          {"token", Paging::kToken},
                                          {"page", Paging::kPage},
                                          {"offset", Paging::kOffset}});
}

enum class RequestMethod : std::uint8_t { kGet, kPost };
constexpr auto enum_names(RequestMethod) {
  return std::to_array<EnumName<RequestMethod>>({{"GET", RequestMethod::kGet}, {"POST", RequestMethod::kPost}});
}

enum class ParameterPlace : std::uint8_t { kQuery, kBody };
constexpr auto enum_names(ParameterPlace) {
  return std::to_array<EnumName<ParameterPlace>>({{"query", ParameterPlace::kQuery}, {"body", ParameterPlace::kBody}});
}

struct PagingSettings {
  Paging type = Paging::kNone;
  std::string field{};
  std::string parameter{};
  bool tail = false;
  std::int64_t first = -1;
  std::vector<std::int64_t> end_statuses{};

  static void bind(Binding<PagingSettings>& b);
  [[nodiscard]] bool is_numbered() const { return type == Paging::kPage || type == Paging::kOffset; }
  void validate() const;
};

struct CursorSettings {
  std::string field{};
  std::string parameter{};
  std::string initial{};

  static void bind(Binding<CursorSettings>& b);
};

struct Settings : HttpApiSettings {
  RequestMethod method = RequestMethod::kGet;
  std::string body{};
  ParameterPlace parameters_in = ParameterPlace::kQuery;
  Duration poll_interval{};
  BodyFormat format = BodyFormat::kJson;
  std::string records_field{};
  bool records_optional = false;
  std::string key_field{};
  PagingSettings paging{};
  CursorSettings cursor{};
  bool new_url_starts_over = true;

  static void bind(Binding<Settings>& b);
  void validate() const;  // NOLINT(bugprone-derived-method-shadowing-base-method): it calls the base's
};

}  // namespace sluice::http_source
