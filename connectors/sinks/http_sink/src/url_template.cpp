// SPDX-License-Identifier: Apache-2.0
#include "url_template.hpp"

#include <algorithm>

#include <sluice/http/url.hpp>
#include <sluice/http_settings.hpp>

namespace sluice::http_sink {
namespace {

constexpr std::size_t kUrlBytesMax = 16'384;

// Clients and servers resolve "." and "..", even if they are percent-encoded.
std::size_t count_dot_segments(std::string_view url) {
  url = url.substr(0, url.find_first_of("?#"));
  std::size_t count = 0;
  for (std::size_t slash = url.find('/'); slash != std::string_view::npos; slash = url.find('/')) {
    url.remove_prefix(slash + 1);
    const std::string_view segment = url.substr(0, url.find('/'));
    if (segment == "." || segment == "..") ++count;
  }
  return count;
}

// Many servers decode %2F before they resolve the path.
std::string encode_url_value(std::string_view value) {
  std::string path = '/' + url_encode(value);
  for (const std::string_view separator : {"%2F", "%5C"}) {
    for (auto at = path.find(separator); at != std::string::npos; at = path.find(separator, at)) path.replace(at, separator.size(), "///");
  }
  if (count_dot_segments(path) > 0 && path.size() > 3) {
    throw RecordError("record.invalid_name", "a value for the URL contains the path segment . or ..");
  }
  return url_encode(value);
}

}  // namespace

UrlTemplate::UrlTemplate(const std::string& pattern)
    : names_("/url", pattern, {.escape = encode_url_value, .literal_braces = true}),
      fixed_part_(pattern),
      dot_segments_(count_dot_segments(pattern)) {
  const std::string example = names_.example();
  validate_http_url("/url", example);
  if (is_constant()) return;
  const auto placeholder = static_cast<std::size_t>(std::ranges::mismatch(pattern, example).in1 - pattern.begin());
  if (placeholder < pattern.find_first_of("/?", pattern.find("//") + 2)) {
    throw ConfigError("/url", "a placeholder can be only in the path or query, so that a record cannot choose the server");
  }
  const std::size_t query = pattern.find('?');
  fixed_part_.resize(query < placeholder ? query : pattern.rfind('/', placeholder) + 1);
}

void UrlTemplate::render_one(const Batch& batch, std::uint32_t index, std::string& url) {
  names_.render(batch, batch[index], url);
  if (url.size() > kUrlBytesMax) throw RecordError("record.invalid_name", "the record's URL is longer than 16 KiB");
  if (count_dot_segments(url) > dot_segments_) throw RecordError("record.invalid_name", "a value for the URL is the path segment . or ..");
}

std::uint32_t UrlTemplate::render(const Batch& batch, std::uint32_t first, std::uint32_t count, std::string& url) {
  if (is_constant()) {
    url = fixed_part_;
    return count;
  }
  render_one(batch, first, url);
  for (std::uint32_t shared = 1; shared < count; ++shared) {
    try {
      render_one(batch, first + shared, scratch_);
    } catch (const RecordError&) {
      return shared;
    }
    if (scratch_ != url) return shared;
  }
  return count;
}

}  // namespace sluice::http_sink
