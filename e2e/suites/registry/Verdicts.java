import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Reads a writer and a reader from each line, separated by a tab. Prints the verdict, and the writer as this library prints it. */
public class Verdicts {
    public static void main(String[] arguments) {
        new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split("\t")).forEach(Verdicts::judge);
    }

    private static void judge(String[] pair) {
        Schema writer, reader;
        try {
            writer = new Schema.Parser().parse(pair[0]);
            reader = new Schema.Parser().parse(pair[1]);
        } catch (RuntimeException invalid) {
            System.out.println("INVALID\t");
            return;
        }
        String verdict;
        try {
            verdict = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().name();
        } catch (RuntimeException ambiguousField) {
            verdict = "NONE";
        }
        System.out.println(verdict + "\t" + writer);
    }
}
