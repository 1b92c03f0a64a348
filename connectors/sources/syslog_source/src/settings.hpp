// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/listener/settings.hpp>

namespace sluice::syslog_source {

struct Settings : listeners::Settings {
  std::string fallback_encoding;
  Size max_message_bytes{};

  static void bind(Binding<Settings>& b);
  void validate() const;
};

}  // namespace sluice::syslog_source
