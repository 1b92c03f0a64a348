// SPDX-License-Identifier: Apache-2.0
#include "source_settings.hpp"

#include <fnmatch.h>

#include <algorithm>

#include <sluice/line_decoder.hpp>

namespace sluice::s3 {

void SourceSettings::bind(Binding<SourceSettings>& b) {
  b.optional("prefix", &SourceSettings::prefix, "", {.min = 0, .max = 1024}, "List only keys that start with this text.");
  b.optional("include", &SourceSettings::include, {"*"}, "Read keys that match one of these globs. `*` also matches slashes.");
  b.optional("exclude", &SourceSettings::exclude, {"_sluice/*"}, "Skip keys that match one of these globs.");
  b.optional("discovery", &SourceSettings::discovery, Discovery::kRescan,
             "`rescan` finds every new or replaced object; `ascending` finds only keys after the last one read.");
  b.optional("scan_interval", &SourceSettings::scan_interval, std::chrono::seconds(30), {Duration{10}, std::chrono::hours(24)},
             "Pause between listings.");
  b.optional("page_size", &SourceSettings::page_size, 1000, {1, 1000}, "Keys per list request.");
  b.optional("max_objects", &SourceSettings::max_objects, 100'000, {1, 100'000}, "Maximum number of objects that `rescan` tracks.");
  b.optional("format", &SourceSettings::format, MessageFormat::kText, "Format label of the records. The source does not validate it.");
  b.optional("encoding", &SourceSettings::encoding, "auto",
             "`auto` (UTF-8, UTF-16 or UTF-32), `binary`, or an iconv name such as `windows-1252`.");
  bind_client(b);
}

void SourceSettings::validate() const {
  validate_client();
  try {
    validate_encoding(encoding);
  } catch (const TextError& error) {
    throw ConfigError("/encoding", error.what());
  }
}

bool SourceSettings::selects(const std::string& key) const {
  const auto matches = [&](const std::string& glob) { return ::fnmatch(glob.c_str(), key.c_str(), 0) == 0; };
  return std::ranges::any_of(include, matches) && std::ranges::none_of(exclude, matches);
}

}  // namespace sluice::s3
