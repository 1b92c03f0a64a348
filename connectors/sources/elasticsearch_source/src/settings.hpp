// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/paging/api.hpp>

namespace sluice::elasticsearch_source {

inline constexpr const char* kMatchAll = R"({"match_all":{}})";

struct Settings : PagedApiSettings {
  std::string index;
  std::string query;
  Secret api_key;
  bool rows = false;
  bool index_in_key = false;
  bool keep_source = false;
  bool check_keys = false;

  static void bind(Binding<Settings>& b);  // NOLINT(bugprone-derived-method-shadowing-base-method)
};

}  // namespace sluice::elasticsearch_source
