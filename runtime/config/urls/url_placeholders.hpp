// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include <boost/json/value.hpp>

#include "core/base/result.hpp"
#include "runtime/config/urls/server_url.hpp"

namespace sluice::config {

// Puts the parts of a URL into the settings of a declaration's [url] table, in one pass, so that the URL's text is never searched for
// placeholders. docs/reference/job-declaration.md lists them.
class UrlPlaceholders {
 public:
  UrlPlaceholders(std::string scheme, ServerUrl url, std::int64_t default_port, std::string_view table);

  // A setting becomes null if it is one placeholder, and the URL lacks that part.
  [[nodiscard]] Result<void> fill(boost::json::value& settings);
  // Names a part of the URL that no setting has received. Empty if there is none.
  [[nodiscard]] std::string ignored_part() const;

 private:
  [[nodiscard]] Result<boost::json::value> filled(const std::string& pattern);
  [[nodiscard]] std::string filled_text(std::string_view pattern);
  [[nodiscard]] boost::json::value take_parameter(std::string_view name);

  std::string scheme_;
  ServerUrl url_;                             // without the parameters that were taken
  std::map<std::string, std::string> parts_;  // percent-encoded
  std::set<std::string> used_;
  std::int64_t port_ = 0;
  bool has_own_port_ = false;
};

}  // namespace sluice::config
