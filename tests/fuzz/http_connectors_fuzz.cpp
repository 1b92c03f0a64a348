// SPDX-License-Identifier: Apache-2.0
#include <cstdlib>

#include <sluice/paging/bookmark.hpp>
#include <sluice/paging/link.hpp>

#include "connectors/sinks/influxdb_sink/src/timestamp.hpp"
#include "connectors/sources/http_source/src/page.hpp"
#include "connectors/sources/http_source/src/position.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace source = sluice::http_source;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  // A source must never fail with the scope of a record.
  const auto may_reject = [](const auto& parse) {
    try {
      parse();
    } catch (const sluice::OutcomeError& error) {
      if (error.outcome().scope != sluice::OutcomeScope::kConnector) std::abort();
    }
  };
  (void)sluice::influxdb_sink::parse_timestamp(text, 6);
  if (sluice::find_next_link(text).contains('>')) std::abort();
  may_reject([&] {
    const source::Position position = source::Position::decode(text);
    if (source::Position::decode(position.encode()) != position) std::abort();
  });
  may_reject([&] { (void)sluice::offsets_from_token(text); });
  sluice::HttpResult response;
  response.body = response.header_lines = text;
  source::Settings settings;
  settings.key_field = settings.paging.field = "a.b";
  for (const auto format : {source::BodyFormat::kJson, source::BodyFormat::kLines}) {
    settings.format = format;
    for (const char* records_field : {"", "a.c"}) {
      settings.records_field = records_field;
      may_reject([&] { source::Response(settings).parse(response); });
    }
  }
  return 0;
}
