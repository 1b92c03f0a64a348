// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <sluice/retry_call.hpp>

#include "connectors/lib/readers/decoder.hpp"
#include "connectors/lib/readers/selection/uploads.hpp"
#include "s3_source.hpp"

namespace sluice::s3 {

std::string S3Source::act_detached(const Config& settings, Context& context, const ActionRequest& request) {
  Client client(settings, context);
  // The host does not repeat an action, so one failed request must not end a long survey.
  const auto with_retries = [&](const std::function<void()>& call) {
    retry_or_throw(context, RetryKeys{.max_attempts = 8}.policy(), call);
  };
  with_retries([&] { client.check_access(settings.prefix); });
  parquet::PartitionTypes partition_types;
  std::vector<readers::SurveyInput> inputs;
  std::string range;
  std::string token;
  do {
    context.throw_if_cancelled();
    ListPage page;
    with_retries([&] { page = client.list({.prefix = settings.prefix, .token = token, .max_keys = settings.page_size}); });
    for (const ObjectInfo& object : page.objects) {
      if (!settings.matches(object)) continue;
      if (settings.is_upload(object)) {
        inputs.push_back(readers::as_skipped_upload(fmt::format("s3://{}/{}", settings.bucket, object.key)));
        continue;
      }
      partition_types.observe(object.key);
      inputs.push_back({.name = object.key,
                        .shown = fmt::format("s3://{}/{}", settings.bucket, object.key),
                        .size = object.size,
                        .read = [&, object](std::uint64_t offset, std::uint64_t limit) -> std::string_view {
                          with_retries([&] { range = client.read(object, offset, limit); });
                          return range;
                        },
                        .path = object.key,
                        .stamp = object.etag,
                        .modified_us = object.modified_us});
    }
    token = std::move(page.next_token);
  } while (!token.empty());
  for (readers::SurveyInput& input : inputs) {
    input.partitions = partition_types.columns_of(input.name);
    // Skipping such an object would lose its tables.
    const std::string extension = readers::format_extension(input.name);
    if (extension != ".zip" && !extension.starts_with(".xls")) continue;
    throw FatalError("s3.unreadable", fmt::format("{} is an archive or a workbook, which is read only from a local file", input.shown),
                     {.hint = "Download it and copy that file, or add it to `exclude`."});
  }
  return readers::survey(std::move(inputs), settings.reader_options(), request.arguments, context.stop());
}

}  // namespace sluice::s3
