// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <tuple>

#include <boost/json.hpp>

#include "runtime/config/urls/url_placeholders.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace config = sluice::config;
  const auto url = config::split_server_url(std::string_view(reinterpret_cast<const char*>(data), size));
  if (!url) return 0;
  std::ignore = config::check_url_parts(*url);
  config::UrlPlaceholders placeholders("x", *url, 1, "");
  boost::json::value settings =
      boost::json::array{"{url}", "{query.a}", "{user}{path}", "{password}", "{port}", "{host}", "{addresses}", "{mysql_tls}"};
  std::ignore = placeholders.fill(settings);
  (void)placeholders.ignored_part();

  // The URL without its password names the same server.
  const auto shown = config::split_server_url(url->without_password("x").substr(4));
  if (shown && (shown->password || shown->hosts != url->hosts || shown->path != url->path)) std::abort();
  return 0;
}
