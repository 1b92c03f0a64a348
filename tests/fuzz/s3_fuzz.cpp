// SPDX-License-Identifier: Apache-2.0
#include <cstdlib>

#include <sluice/line_decoder.hpp>

#include "connectors/lib/aws/credential_process.hpp"
#include "connectors/lib/aws/endpoints.hpp"
#include "connectors/lib/aws/files.hpp"
#include "connectors/lib/aws/responses.hpp"
#include "connectors/lib/s3/responses.hpp"
#include "connectors/sinks/s3_sink/src/announcement.hpp"
#include "connectors/sinks/s3_sink/src/connect_value.hpp"
#include "connectors/sinks/s3_sink/src/key_template.hpp"
#include "connectors/sinks/s3_sink/src/object_template.hpp"
#include "connectors/sources/s3_source/src/source_state.hpp"

namespace {

template <typename Error = sluice::OutcomeError>
void may_reject(const auto& parse) {
  try {
    parse();
  } catch (const Error& error) {
    if (*error.what() == '\0') std::abort();
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace s3 = sluice::s3;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  may_reject<sluice::TextError>([&] { (void)sluice::aws::parse_profile(text, "a"); });
  may_reject([&] { (void)sluice::aws::parse_sts_credentials(text, "a"); });
  may_reject([&] { (void)sluice::aws::parse_json_credentials(text, "a"); });
  may_reject([&] { (void)sluice::aws::parse_process_credentials(text, "a"); });
  (void)sluice::aws::split_command(text);
  if (sluice::aws::describe_error(text, {"t0ken"}).contains("t0ken")) std::abort();
  (void)sluice::aws::is_safe_container_url(std::string(text));
  (void)s3::parse_http_date(std::string(text));
  if (const auto state = s3::Announcement::decode(text); state && !s3::Announcement::decode(state->encode())) std::abort();
  (void)s3::OffsetList::from_bytes(std::string(text));
  may_reject([&] { (void)s3::parse_listing(text); });
  may_reject([&] { (void)s3::completion_request({std::string(text)}); });
  may_reject([&] {
    s3::PathTemplate path(text);
    if (!path.uses_content() && ('/' + path.directory({{"..", "a/../b", 0}, 0})).contains("/../")) std::abort();
    if (const std::string segment = s3::key_segment(text); segment.contains('/') || segment.starts_with('.')) std::abort();
  });
  may_reject([&] {
    std::string stem;
    s3::ObjectTemplate(text).render_stem({{"a", "b", 0}, 0}, {}, stem);
    if (('/' + stem).contains("/../")) std::abort();
  });
  may_reject([&] {
    s3::ConnectSchemaPtr schema;
    sluice::JsonDocument document;
    const sluice::JsonValue payload = document.parse(s3::open_connect_document(text, schema));
    if (schema->fits(*schema)) (void)schema->project(payload);
    (void)schema->columns();
  });
  may_reject([&] {
    const std::string encoded = s3::SourceState::decode(text).encode();
    if (s3::SourceState::decode(encoded).encode() != encoded) std::abort();
  });
  s3::SetSketch sketch(1);
  if (std::string_view bytes = text; sketch.decode(bytes)) (void)sketch.members();
  return 0;
}
