// SPDX-License-Identifier: Apache-2.0
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.zip.CRC32;
import org.apache.iceberg.ContentFile;
import org.apache.iceberg.FileScanTask;
import org.apache.iceberg.ManifestContent;
import org.apache.iceberg.ManifestFile;
import org.apache.iceberg.ManifestFiles;
import org.apache.iceberg.ManifestReader;
import org.apache.iceberg.PartitionKey;
import org.apache.iceberg.RewriteFiles;
import org.apache.iceberg.Snapshot;
import org.apache.iceberg.Table;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.InternalRecordWrapper;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.data.parquet.GenericParquetReaders;
import org.apache.iceberg.data.parquet.GenericParquetWriter;
import org.apache.iceberg.deletes.PositionDelete;
import org.apache.iceberg.deletes.PositionDeleteWriter;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.io.CloseableIterable;
import org.apache.iceberg.io.DataWriter;
import org.apache.iceberg.io.OutputFile;
import org.apache.iceberg.parquet.Parquet;
import org.apache.iceberg.types.Comparators;

/** Reads and maintains a table with Iceberg's Java library, as a query engine does. */
final class Engine {
  private final Table table;

  Engine(Table table) {
    this.table = table;
  }

  Object run(String operation, String argument) throws IOException {
    switch (operation) {
      case "read": return plain(rows(IcebergGenerics.read(table)));
      case "read_ref": return plain(rows(IcebergGenerics.read(table).useSnapshot(table.snapshot(argument).snapshotId())));
      case "find": return plain(rows(IcebergGenerics.read(table).where(Expressions.equal(argument.split("=")[0], argument.split("=")[1]))));
      case "misplaced": return plain(misplacedRows());
      case "append_copy": table.newAppend().appendFile(files().get(0).file()).commit(); break;
      case "checksum": return checksum(argument.split(","));
      case "used_files": return usedFiles();
      case "compact": compact(argument.isEmpty() ? table.currentSnapshot().snapshotId() : Long.parseLong(argument)); break;
      case "delete_first_row": deleteFirstRow(); break;
      case "expire": table.expireSnapshots().expireOlderThan(Long.MAX_VALUE).retainLast(1).commit(); break;
      case "roll_back": table.manageSnapshots().rollbackTo(Long.parseLong(argument)).commit(); break;
      case "drop_column": table.updateSchema().deleteColumn(argument).commit(); break;
      case "rename_column": table.updateSchema().renameColumn(argument, argument + "_renamed").commit(); break;
      case "partition": table.updateSpec().addField(argument).commit(); break;
      case "remove_property": table.updateProperties().remove(argument).commit(); break;
      default: throw new IllegalArgumentException(operation);
    }
    return Map.of();
  }

  private static List<Record> rows(IcebergGenerics.ScanBuilder scan) throws IOException {
    List<Record> rows = new ArrayList<>();
    try (CloseableIterable<Record> found = scan.build()) {
      found.forEach(rows::add);
    }
    return rows;
  }

  private static Object plain(Object value) {
    if (value instanceof Record row) {
      Map<String, Object> fields = new LinkedHashMap<>();
      row.struct().fields().forEach(field -> fields.put(field.name(), plain(row.getField(field.name()))));
      fields.remove("_pos");
      return fields;
    }
    if (value instanceof Map<?, ?> map) {
      Map<String, Object> entries = new LinkedHashMap<>();
      map.forEach((key, item) -> entries.put(key.toString(), plain(item)));
      return entries;
    }
    if (value instanceof List<?> list) return list.stream().map(Engine::plain).toList();
    if (value instanceof BigDecimal number) return number.toPlainString();
    if (value instanceof ByteBuffer buffer) {
      byte[] bytes = new byte[buffer.remaining()];
      buffer.get(bytes);
      return "\\x" + HexFormat.of().formatHex(bytes);
    }
    return value == null || value instanceof Number || value instanceof Boolean ? value : value.toString();
  }

  private OutputFile newFile() {
    return table.io().newOutputFile(table.locationProvider().newDataLocation(UUID.randomUUID() + ".parquet"));
  }

  private List<FileScanTask> files() throws IOException {
    return files(table.currentSnapshot().snapshotId());
  }

  private List<FileScanTask> files(long snapshot) throws IOException {
    List<FileScanTask> tasks = new ArrayList<>();
    try (CloseableIterable<FileScanTask> planned = table.newScan().useSnapshot(snapshot).planFiles()) {
      planned.forEach(tasks::add);
    }
    return tasks;
  }

  /** The rows that are in the file of another partition. A query with a filter would miss them. */
  private List<Record> misplacedRows() throws IOException {
    List<Record> misplaced = new ArrayList<>();
    InternalRecordWrapper wrapper = new InternalRecordWrapper(table.schema().asStruct());
    for (FileScanTask task : files()) {
      PartitionKey key = new PartitionKey(task.spec(), table.schema());
      try (CloseableIterable<Record> rows = Parquet.read(table.io().newInputFile(task.file())).project(table.schema())
          .createReaderFunc(type -> GenericParquetReaders.buildReader(table.schema(), type)).build()) {
        for (Record row : rows) {
          key.partition(wrapper.wrap(row));
          if (Comparators.forType(task.spec().partitionType()).compare(key, task.file().partition()) != 0) misplaced.add(row);
        }
      }
    }
    return misplaced;
  }

  /** The number of rows, and the sum of the CRC-32 of each row's values in these columns, joined by commas. */
  private List<Long> checksum(String[] columns) throws IOException {
    long count = 0;
    long sum = 0;
    try (CloseableIterable<Record> rows = IcebergGenerics.read(table).select(columns).build()) {
      for (Record row : rows) {
        CRC32 crc = new CRC32();
        crc.update(String.join(",", Arrays.stream(columns).map(name -> String.valueOf(row.getField(name))).toList()).getBytes(StandardCharsets.UTF_8));
        count++;
        sum += crc.getValue();
      }
    }
    return List.of(count, sum);
  }

  /** The manifest lists, manifests, data files and delete files of all snapshots. */
  private Set<String> usedFiles() throws IOException {
    Set<String> paths = new TreeSet<>();
    for (Snapshot snapshot : table.snapshots()) {
      paths.add(snapshot.manifestListLocation());
      for (ManifestFile manifest : snapshot.allManifests(table.io())) {
        if (!paths.add(manifest.path())) continue;
        try (ManifestReader<? extends ContentFile<?>> files = manifest.content() == ManifestContent.DATA
            ? ManifestFiles.read(manifest, table.io(), table.specs()) : ManifestFiles.readDeleteManifest(manifest, table.io(), table.specs())) {
          files.forEach(file -> paths.add(file.location()));
        }
      }
    }
    return paths;
  }

  /** A compaction that began at this snapshot. */
  private void compact(long snapshot) throws IOException {
    RewriteFiles rewrite = table.newRewrite().validateFromSnapshot(snapshot);
    files(snapshot).forEach(task -> rewrite.deleteFile(task.file()));
    DataWriter<Record> writer = Parquet.writeData(newFile()).forTable(table).createWriterFunc(GenericParquetWriter::create).build();
    try (writer) {
      rows(snapshot == table.currentSnapshot().snapshotId() ? IcebergGenerics.read(table) : IcebergGenerics.read(table).useSnapshot(snapshot))
          .forEach(writer::write);
    }
    rewrite.addFile(writer.toDataFile()).commit();
  }

  private void deleteFirstRow() throws IOException {
    PositionDeleteWriter<Record> writer = Parquet.writeDeletes(newFile()).withSpec(table.spec()).buildPositionWriter();
    try (writer) {
      writer.write(PositionDelete.<Record>create().set(files().get(0).file().location(), 0));
    }
    table.newRowDelta().addDeletes(writer.toDeleteFile()).commit();
  }
}
