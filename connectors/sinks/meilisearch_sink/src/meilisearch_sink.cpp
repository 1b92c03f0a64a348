// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include <sluice/connector/codes.hpp>
#include <sluice/mirror/codes.hpp>
#include <sluice/mirror/mirror.hpp>
#include <sluice/mirror/verify.hpp>
#include <sluice/plugin.hpp>

#include "index_target.hpp"
#include "record_writer.hpp"
#include "settings.hpp"

namespace sluice::meilisearch_sink {
namespace {

constexpr Code kCodes[] = {
    {"meilisearch.primary_key", CodeKind::kRetry,
     "A mirrored table is held, because the primary key of its index is neither _sluice_id nor the table's only key column."},
    {"meilisearch.rejected", CodeKind::kInvalidInput,
     "Meilisearch cannot index the document. The message gives its reason. An ID may have only letters, digits, - and _."},
    {"meilisearch.task", CodeKind::kRetry,
     "An indexing task failed or was cancelled, through no fault of a document. The sink sends them again."},
};

// Passes each batch to a RecordWriter, or in cdc mode to the mirror engine.
class MeilisearchSink final : public Sink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{
      .id = "meilisearch_sink", .summary = "Indexes JSON records in Meilisearch", .replay_idempotent = true, .bulk = true};
  static constexpr auto kActions = mirror::kVerifyActions;

  MeilisearchSink(const Settings& settings, Context& context) : context_(context), api_(settings, context) {
    if (settings.mode == Mode::kInsert) {
      records_.emplace(settings, api_, context);
      return;
    }
    const mirror::MirrorOptions options{
        .record_error = "meilisearch.rejected", .exclusive_targets = true, .keep_existing_rows = settings.keep_existing_rows};
    mirror_.emplace(target_.emplace(settings, api_, context, IndexTarget::Use::kMirror), options, context);
  }

  // Unlike /health, this route needs the API key.
  void open() override { api_.get_json("/tasks", {{"limit", "1"}}); }

  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> /*resume_next*/) override {
    if (!mirror_) return;
    mirror_->assign(parts);
    mirror_->start_maintenance();
  }
  void revoke(std::span<const Assignment> parts) override {
    if (mirror_) mirror_->revoke(parts);
  }
  void write(const Batch& batch, WriteResult& result) override {
    if (records_) records_->write(batch, result);
    if (mirror_) mirror_->write(batch, result);
  }
  void close() override { mirror_.reset(); }

  static std::string act_detached(const Settings& settings, Context& context, const ActionRequest& request) {
    if (settings.mode != Mode::kCdc) throw RecordError("meilisearch.rejected", "only a sink in cdc mode mirrors tables");
    HttpApi api(settings, context);
    IndexTarget target(settings, api, context, IndexTarget::Use::kVerify);
    return mirror::verify_action(target, context, request, /*shared=*/false);
  }

 private:
  [[nodiscard]] Context& context() const { return context_; }

  Context& context_;
  HttpApi api_;
  std::optional<RecordWriter> records_;
  std::optional<IndexTarget> target_;
  std::optional<mirror::Mirror> mirror_;
};

}  // namespace
}  // namespace sluice::meilisearch_sink

SLUICE_PLUGIN("meilisearch_sink", SLUICE_SDK_VERSION, sluice::meilisearch_sink::MeilisearchSink);
SLUICE_CODES(sluice::meilisearch_sink::kCodes, sluice::kMirrorCodes);
