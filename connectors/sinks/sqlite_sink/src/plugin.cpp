// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/arguments.hpp>
#include <sluice/connector/resource_check.hpp>
#include <sluice/mirror/codes.hpp>
#include <sluice/mirror/mirror.hpp>
#include <sluice/mirror/verify.hpp>
#include <sluice/plugin.hpp>

#include "connectors/lib/sql/load_target.hpp"
#include "connectors/lib/sql/upsert_codes.hpp"
#include "transactions.hpp"

namespace sluice::sqlite {

class SqliteSink final : public Sink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "sqlite_sink",
                                          .summary = "Inserts, upserts or applies change events in a SQLite file, exactly once.",
                                          .own_positions = true,
                                          .node_local = true,
                                          .bulk = true};
  static constexpr std::array kActions{compare::kDescribe, compare::kScan,   compare::kFind,
                                       sql::kLoadTarget,   sql::kLoadCommit, kCheckOpenResources};

  SqliteSink(Config config, Context& context) : config_(std::move(config)), context_(context) {}

  void open() override {
    target_.emplace(open_database(config_.path, /*creates=*/true, context_), config_.path, config_.table, context_);
    // Readers of a new file then never wait for a job that keeps writing.
    if (!context_.is_one_off() && !config_.load.is_set && select_integer(*target_, "PRAGMA page_count") == 0)
      target_->run("PRAGMA journal_mode = WAL");
    if (config_.mode != sql::Mode::kCdc) {
      rows_.emplace(*target_, config_, context_);
      return;
    }
    mirror_.emplace(*target_, config_.mirror_options({}), context_);
  }

  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override {
    if (rows_) return rows_->assign(parts, resume_next);
    open_mirror().assign(parts);
    mirror_->start_maintenance();
  }
  void write(const Batch& batch, WriteResult& result) override {
    rows_ ? rows_->write_records(batch, result) : open_mirror().write(batch, result);
  }
  [[nodiscard]] bool takes_blocks() const override { return rows_ && !target_->names_use_content(); }
  void write_blocks(const BlockBatch& batch, BlockResult& result) override { rows_->write_plain_blocks(batch, result); }
  void revoke(std::span<const Assignment> parts) override {
    if (mirror_) mirror_->revoke(parts);
  }
  void close() override {
    mirror_.reset();
    rows_.reset();
    target_.reset();
  }

  std::string act(const ActionRequest& request) {
    if (request.name == kCheckOpenResources.name) return check_resources().json();
    if (!config_.load.direct) compare::reject_request("the sink has no direct load");
    return rows_->commit_load(request.arguments);
  }
  static std::string act_detached(const Config& config, Context& context, const ActionRequest& request) {
    if (request.name == sql::kLoadTarget.name) return act_on_load_target(config, context, request.arguments);
    Target target(open_database(config.path, /*creates=*/false, context), config.path, config.table, context);
    return mirror::verify_action(target, context, request, /*shared=*/false);
  }

 private:
  // An idle sink must complete a moved file too, because a crash would leave its last rows in the WAL.
  ResourceReport check_resources() {
    ResourceReport report;
    if (auto replaced = target_->check_file()) {
      report.conditions.push_back(*std::move(replaced));
      mirror_.reset();  // its thread uses the connection
      target_->checkpoint_old_file();
    }
    return report;
  }
  mirror::Mirror& open_mirror() {
    if (!mirror_) target_->require_same_file();
    return mirror_.value();
  }

  const Config config_;
  Context& context_;
  std::optional<Target> target_;
  std::optional<Transactions> rows_;
  std::optional<mirror::Mirror> mirror_;
};

constexpr Code kSinkCodes[] = {
    {"sqlite.file_replaced", CodeKind::kRetry,
     "The database or its WAL was deleted, moved or replaced while the sink had it open. The sink writes further rows to the file that is "
     "now at `path`, and does not repeat the earlier ones. Stop the job before you move its file."},
    {"sqlite.rejected", CodeKind::kInvalidInput,
     "A row violates a constraint, or a column's type cannot hold its value. Correct the row. That also holds "
     "for a constraint with ON CONFLICT IGNORE or REPLACE. A new violation of a foreign key fails a whole load, "
     "even with --bad-rows. For a table that other rows refer to, use --upsert, because --replace fails."}};

}  // namespace sluice::sqlite

SLUICE_PLUGIN("sqlite_sink", SLUICE_SDK_VERSION, sluice::sqlite::SqliteSink);
SLUICE_CODES(sluice::sqlite::kSinkCodes, sluice::sqlite::kCodes, sluice::sql::kUpsertCodes, sluice::kMirrorCodes);
