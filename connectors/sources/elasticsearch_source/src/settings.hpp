// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include <sluice/http/api.hpp>

namespace sluice::elasticsearch_source {

struct Settings : HttpApiSettings {
  std::string index;
  std::string query;
  Secret api_key;
  bool rows = false;
  bool index_in_key = false;
  bool keep_source = false;
  bool check_keys = false;
  std::uint32_t page_size = 0;
  Duration poll_interval{};

  static void bind(Binding<Settings>& b);  // NOLINT(bugprone-derived-method-shadowing-base-method)
};

}  // namespace sluice::elasticsearch_source
