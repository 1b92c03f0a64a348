// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <chrono>

namespace source_template_connector {

void Settings::bind(sluice::Binding<Settings>& b) {
  using std::chrono::hours;
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  b.required("connection_string", &Settings::connection_string, {.min = 1, .max = 4096}, "Address and credentials of the back end.");
  b.optional("auth_token", &Settings::auth_token, sluice::Secret(), {.min = 0, .max = 4096}, "Token sent with every request, if set.");
  b.optional("page_size", &Settings::page_size, 500, {2, 10'000}, "Maximum items per request.");
  b.optional("poll_interval", &Settings::poll_interval, seconds(5), {milliseconds(10), hours(24)},
             "Wait after a request that found nothing new.");
  b.optional("timeout", &Settings::timeout, seconds(30), {milliseconds(10), hours(1)}, "Timeout of one request.");
  sluice::bind_connect(b, &Settings::connect);
}

}  // namespace source_template_connector
